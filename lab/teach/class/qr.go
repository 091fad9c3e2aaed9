package class

import (
	"fmt"
	"strings"

	"rsc.io/qr"
)

// picture is a QR code as a path of SVG, with a margin that cameras need.
type picture struct {
	Size int
	Path string
	rows [][]bool // black
}

// margin is what the standard asks for.
const margin = 4

func drawQR(text string) picture {
	code, err := qr.Encode(text, qr.M)
	if err != nil {
		panic(err) // only a text of thousands of letters is too long
	}
	p := picture{Size: code.Size + 2*margin, rows: make([][]bool, code.Size+2*margin)}
	var path strings.Builder
	for y := range p.rows {
		p.rows[y] = make([]bool, p.Size)
		for x := range p.rows[y] {
			if p.rows[y][x] = code.Black(x-margin, y-margin); p.rows[y][x] {
				fmt.Fprintf(&path, "M%d %dh1v1h-1z", x, y)
			}
		}
	}
	p.Path = path.String()
	return p
}

// TerminalQR is the QR code of JoinURL for a terminal: black on white, whatever its colors are.
func (c *Class) TerminalQR() string {
	var b strings.Builder
	for y := 2; y < c.qr.Size-2; y += 2 {
		b.WriteString("  \x1b[30;107m")
		for x := 2; x < c.qr.Size-2; x++ {
			above, below := c.qr.rows[y][x], c.qr.rows[y+1][x]
			b.WriteString(map[[2]bool]string{{true, true}: "█", {true, false}: "▀", {false, true}: "▄", {false, false}: " "}[[2]bool{above, below}])
		}
		b.WriteString("\x1b[0m\n")
	}
	return b.String()
}
