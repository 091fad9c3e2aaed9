package reports

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/russross/blackfriday/v2"
)

// Manual prints a page of Markdown as text for a terminal. link says what stands
// behind the text of a link to that address; empty for nothing.
func Manual(w io.Writer, page []byte, o Options, link func(address string) string) error {
	root := blackfriday.New(blackfriday.WithExtensions(blackfriday.CommonExtensions | blackfriday.NoEmptyLineBeforeBlock)).Parse(page)
	var blocks []string
	for n := root.FirstChild; n != nil; n = n.Next {
		m := &manual{o: o, link: link}
		if m.block(n, "  ", "  "); m.b.Len() > 0 { // a picture has no text
			blocks = append(blocks, m.b.String())
		}
	}
	_, err := io.WriteString(w, strings.Join(blocks, "\n"))
	return err
}

type manual struct {
	o    Options
	link func(string) string
	b    strings.Builder
}

// block prints a block whose first line begins with first and the others with indent.
func (m *manual) block(n *blackfriday.Node, first, indent string) {
	switch n.Type {
	case blackfriday.Heading:
		m.b.WriteString(m.o.paint(m.inline(n), "bold") + "\n")
	case blackfriday.CodeBlock:
		for line := range strings.Lines(string(n.Literal)) {
			m.b.WriteString(strings.TrimRight(indent+"  "+line, " \n") + "\n")
		}
	case blackfriday.List:
		number := 0
		for item := n.FirstChild; item != nil; item = item.Next {
			mark := "- "
			if number++; n.ListFlags&blackfriday.ListTypeOrdered != 0 {
				mark = fmt.Sprintf("%d. ", number)
			}
			begin, rest := indent+mark, indent+strings.Repeat(" ", len(mark))
			for c := item.FirstChild; c != nil; c = c.Next {
				m.block(c, begin, rest)
				begin = rest
			}
		}
	case blackfriday.Table:
		m.table(n, indent)
	default:
		writeParagraph(&m.b, first, indent, m.inline(n), m.o)
	}
}

// inline is the text of a block, with code in backquotes.
func (m *manual) inline(n *blackfriday.Node) string {
	var b strings.Builder
	n.Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		switch {
		case n.Type == blackfriday.Image:
			return blackfriday.SkipChildren
		case n.Type == blackfriday.Code:
			b.WriteString("`" + string(n.Literal) + "`")
		case n.Type == blackfriday.Link && !entering:
			if behind := m.link(string(n.Destination)); behind != "" {
				b.WriteString(" (" + behind + ")")
			}
		default:
			b.Write(n.Literal)
		}
		return blackfriday.GoToNext
	})
	return b.String()
}

// table prints columns, or a paragraph for each row where columns would be too narrow.
func (m *manual) table(n *blackfriday.Node, indent string) {
	const gap, tallest = 2, 5
	var rows [][]string
	n.Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		switch {
		case n.Type == blackfriday.TableRow && entering:
			rows = append(rows, nil)
		case n.Type == blackfriday.TableCell:
			text := m.inline(n)
			if whole := strings.Trim(text, "`"); !strings.Contains(whole, "`") && len(whole) == len(text)-2 {
				text = whole // a cell of code alone needs no quotes
			}
			rows[len(rows)-1] = append(rows[len(rows)-1], text)
			return blackfriday.SkipChildren
		}
		return blackfriday.GoToNext
	})
	widths := columnWidths(rows, m.o.width()-len(indent), gap)
	var lines []string
	for i, row := range rows {
		cells, height, fits := make([][]string, len(row)), 0, true
		for c, text := range row {
			cells[c] = wrap(text, widths[c])
			height = max(height, len(cells[c]))
			fits = fits && !slices.ContainsFunc(cells[c], func(line string) bool { return len([]rune(line)) > widths[c] })
		}
		if !fits || height > tallest {
			m.paragraphs(rows, indent)
			return
		}
		for l := range height {
			line := indent
			for c := range row {
				text := ""
				if l < len(cells[c]) {
					text = cells[c][l]
				}
				line += text + strings.Repeat(" ", max(0, widths[c]+gap-len([]rune(text))))
			}
			if line = strings.TrimRight(line, " "); i == 0 {
				line = m.o.paint(strings.ToUpper(line), "bold")
			}
			lines = append(lines, line)
		}
	}
	m.b.WriteString(strings.Join(lines, "\n") + "\n")
}

// columnWidths shares the width of a page among columns: the narrow ones get what they
// need, the others the same part of the rest.
func columnWidths(rows [][]string, width, gap int) []int {
	need := make([]int, len(rows[0]))
	for _, row := range rows {
		for c, text := range row {
			need[c] = max(need[c], len([]rune(text)))
		}
	}
	order := make([]int, len(need))
	for c := range order {
		order[c] = c
	}
	slices.SortStableFunc(order, func(a, b int) int { return need[a] - need[b] })
	rest := width - gap*(len(need)-1)
	for i, c := range order {
		need[c] = min(need[c], rest/(len(need)-i))
		rest -= need[c]
	}
	return need
}

// paragraphs prints the first two cells of each row as text, and below it the others
// with the heading of their column.
func (m *manual) paragraphs(rows [][]string, indent string) {
	for i, row := range rows[1:] {
		if i > 0 {
			m.b.WriteString("\n")
		}
		writeParagraph(&m.b, indent, indent+"  ", row[0]+": "+row[1], m.o)
		for c := 2; c < len(row); c++ {
			if row[c] != "" {
				writeParagraph(&m.b, indent+"  ", indent+"  ", rows[0][c]+": "+row[c], m.o)
			}
		}
	}
}
