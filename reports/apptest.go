package reports

import (
	"html/template"
	"io"

	"github.com/etcdrill/etcdrill/lab"
)

// AppTestRow is one fault of `etcdrill test`.
type AppTestRow struct {
	Fault, Title       string
	Verdict            lab.Verdict
	Reason, Cause, Fix string
	Log                string // of the program
	Run                string // the directory of its report, beside the page; empty if it did not run
}

// AppTest draws the page that leads to all faults that a program was tested with.
func AppTest(w io.Writer, command []string, summary string, rows []AppTestRow) error {
	d, err := NewDrawer()
	if err != nil {
		return err
	}
	var worst lab.Verdict
	for _, row := range rows {
		worst = lab.Worst(worst, row.Verdict)
	}
	return d.template.ExecuteTemplate(w, "apptest.html", map[string]any{
		"CSS": template.CSS(d.css), "Command": lab.Quote(command), "Verdict": worst, "Summary": summary, "Rows": rows,
	})
}
