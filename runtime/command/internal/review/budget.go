package review

import (
	"cmp"
	"sort"
	"strconv"
	"strings"
)

// This file fits the sections into a comment. It omits the details of the last items first, and their names only after that.

const (
	// These limits are in bytes. GitHub accepts 65,536 characters, of which the first line, the titles, the next step and the
	// action's own lines need a few. Each section can use minRoom, however long the others are.
	commentRoom, minRoom, maxItem = 58_500, 4_500, 4_000
	// noteRoom is enough for the words around a list of names.
	noteRoom = 150
)

// fitted returns the text of each section. The sections with the most important names must come first.
func fitted(sections []section) (texts []string) {
	if whole := uncut(sections); len(strings.Join(whole, "")) <= commentRoom {
		return whole
	}
	rooms, wanted := make([]int, len(sections)), make([]int, len(sections))
	left := commentRoom
	grow := func(i, size int) {
		more := max(0, min(min(size, wanted[i])-rooms[i], left))
		rooms[i] += more
		left -= more
	}
	for i, s := range sections {
		wanted[i] = len(s.textWith(len(s.shown()), commentRoom))
		grow(i, minRoom)
	}
	for i, s := range sections {
		grow(i, len(s.textWith(0, commentRoom))+noteRoom)
	}
	// The sections share the rest equally. The second round hands on what the short ones do not need.
	for i := range sections {
		grow(i, rooms[i]+left/(len(sections)-i))
	}
	for i, s := range sections {
		grow(i, commentRoom)
		texts = append(texts, s.textWithin(rooms[i]))
	}
	return texts
}

// uncut returns the text of each section, without a limit for an item.
func uncut(sections []section) (texts []string) {
	for _, s := range sections {
		s.itemRoom = commentRoom
		texts = append(texts, s.textWith(len(s.shown()), commentRoom))
	}
	return texts
}

// textWithin returns the details of as many items as leave room for the names of the others.
func (s section) textWithin(room int) string {
	if all := s.textWith(len(s.shown()), commentRoom); len(all) <= room {
		return all
	}
	count := sort.Search(len(s.shown()), func(n int) bool { return len(s.textWith(n+1, commentRoom)) > room })
	if count > 0 {
		return s.textWith(count, commentRoom)
	}
	return s.textWith(0, room-noteRoom)
}

// textWith returns the details of the first items, followed by the names that those lack, in at most nameRoom bytes.
func (s section) textWith(count, nameRoom int) string {
	details := paragraphs(s.items[:count], cmp.Or(s.itemRoom, maxItem))
	isNamed := map[string]bool{}
	for word := range strings.FieldsFuncSeq(details, func(r rune) bool { return strings.ContainsRune(" \n,;:()", r) }) {
		isNamed[word] = true
		if afterScheme, isURL := strings.CutPrefix(word, "//"); isURL {
			host, _, _ := strings.Cut(afterScheme, "/")
			isNamed[host] = true
		}
	}
	var names []string
	unnamed := 0
	for _, it := range s.items {
		for _, name := range it.names {
			switch {
			case isNamed[name]:
			case len(name)+len(", ") > nameRoom:
				unnamed++
			default:
				names = append(names, name)
				nameRoom -= len(name) + len(", ")
			}
			isNamed[name] = true
		}
	}
	if unnamed > 0 {
		names = append(names, "and "+strconv.Itoa(unnamed)+" more")
	}
	if len(names) > 0 {
		details += block("also affected: " + strings.Join(names, ", "))
	}
	if count < len(s.items) {
		details += "The details of " + strconv.Itoa(len(s.items)-count) + " more are omitted; --format json lists all\n"
	}
	return details
}

// paragraphs prints the shared lines of equal items once, below the heads of all.
func paragraphs(items []item, itemRoom int) string {
	var groups [][]item
	groupOf := map[string]int{}
	for _, it := range items {
		at, isMerged := groupOf[it.shared]
		if isMerged && it.head != "" {
			groups[at] = append(groups[at], it)
			continue
		}
		if it.head != "" {
			groupOf[it.shared] = len(groups)
		}
		groups = append(groups, []item{it})
	}
	var b strings.Builder
	for _, group := range groups {
		if len(group) == 1 {
			b.WriteString(abbreviate(block(group[0].text), itemRoom))
			continue
		}
		for _, it := range group {
			b.WriteString(abbreviate(block(it.head), itemRoom))
		}
		if shared := group[0].shared; shared != "" {
			b.WriteString(abbreviate(block("for each of these "+strconv.Itoa(len(group))+":"+shared), itemRoom))
		}
	}
	return b.String()
}

func abbreviate(lines string, limit int) string {
	if len(lines) <= limit {
		return lines
	}
	return strings.ToValidUTF8(lines[:limit], "") + "...\n"
}
