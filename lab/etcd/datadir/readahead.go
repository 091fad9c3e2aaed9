package datadir

// readAheadSize is how much is read on each side of a page. bolt tends to put the pages of one transaction close together.
const readAheadSize = 32 << 10

// readAhead saves reads of a database, because each is a command on its host.
type readAhead struct {
	fetch      func(offset, length int64) ([]byte, error)
	head, last extent
}

// extent is a part of a file.
type extent struct {
	offset int64
	data   []byte
}

func (x extent) cut(offset, length int64) (data []byte, ok bool) {
	from := offset - x.offset
	if offset < x.offset || length < 0 || length > int64(len(x.data))-from {
		return nil, false
	}
	return x.data[from : from+length : from+length], true
}

func (r *readAhead) read(offset, length int64) ([]byte, error) {
	for _, known := range []extent{r.head, r.last} {
		if data, ok := known.cut(offset, length); ok {
			return data, nil
		}
	}

	from := max(0, offset-readAheadSize)
	if around, err := r.fetch(from, length+2*readAheadSize); err == nil {
		r.last = extent{offset: from, data: around}
	}
	if data, ok := r.last.cut(offset, length); ok {
		return data, nil
	}
	return r.fetch(offset, length) // A bad sector beside the page says nothing about it.
}
