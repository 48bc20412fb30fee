import Wire

/// A table of text for a terminal: columns as wide as their widest cell, two spaces between them. If that is too wide,
/// the longest cells have lines of their own, and their rows go on below. Every text is made `printable` here.
package struct TextTable {
    /// A row.
    struct Row {
        /// A cell for each column, with its lines.
        let cells: [[String]]
        /// A sentence about the row, below it.
        let remark: String?

        init(cells: [[String]], remark: String? = nil) {
            self.cells = cells.map { $0.map { printable($0, limit: TextLimit.name) } }
            self.remark = remark
        }
    }

    /// The columns' headings, left to right.
    var titles: [String]
    /// The headings of the columns that are aligned to the right, as numbers are.
    var rightAligned: Set<String> = []
    /// The rows, top to bottom.
    var rows: [Row] = []
    /// The widest table, in characters, where its cells allow.
    var width = 100

    private static let gap = 2

    /// The columns' widths.
    private var widths: [Int] {
        let counts = titles.indices.map { column in
            Set(rows.flatMap { $0.cells[column].map(\.count) } + [titles[column].count]).sorted()
        }
        var widths = counts.map { $0.last ?? 0 }
        // The widest column shrinks to its next longest cell, until the table fits.
        while widths.reduce(0, +) + Self.gap * (widths.count - 1) > width,
            let widest = widths.indices.max(by: { widths[$0] < widths[$1] }),
            let next = counts[widest].last(where: { $0 < widths[widest] && $0 >= titles[widest].count })
        {
            widths[widest] = next
        }
        return widths
    }

    /// The table's lines, without spaces at their ends.
    var lines: [String] {
        let widths = widths
        return line(titles, widths)
            + rows.flatMap { row in
                let height = row.cells.map(\.count).max() ?? 0
                let lines = (0..<height).flatMap { index in
                    line(row.cells.map { $0.indices.contains(index) ? $0[index] : "" }, widths)
                }
                return lines + (row.remark.map { Self.wrapped($0, firstIndent: 2, width: width) } ?? [])
            }
    }

    private func line(_ cells: [String], _ widths: [Int]) -> [String] {
        var lines = [""]
        for (index, cell) in cells.enumerated() where !cell.isEmpty {
            let start = widths[..<index].reduce(0) { $0 + $1 + Self.gap }
            // After a cell that is too long, the row goes on below.
            if lines[lines.count - 1].count > max(start - Self.gap, 0) { lines.append("") }
            let gap = rightAligned.contains(titles[index]) ? max(widths[index] - cell.count, 0) : 0
            lines[lines.count - 1] += String(repeating: " ", count: start + gap - lines[lines.count - 1].count) + cell
        }
        return lines
    }

    /// `text`, made `printable`, in lines of at most `width` characters, where its words allow: the first indented by
    /// `firstIndent` spaces, all others by `otherIndent`.
    package static func wrapped(_ text: String, firstIndent: Int = 0, otherIndent: Int = 2, width: Int = 100)
        -> [String]
    {
        let margin = String(repeating: " ", count: otherIndent)
        var lines: [String] = []
        var line = String(repeating: " ", count: firstIndent)
        var isEmpty = true
        for word in printable(text).split(separator: " ") {
            if !isEmpty, line.count + 1 + word.count > width {
                lines.append(line)
                line = margin
                isEmpty = true
            }
            line += (isEmpty ? "" : " ") + word
            isEmpty = false
        }
        return lines + [line]
    }
}
