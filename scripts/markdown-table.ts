/** Longer cells are not aligned, since they would widen every row. */
const PADDED_CELL_MAX = 60

/** Formats a Markdown table with aligned columns. */
export function markdownTable(
  head: readonly string[],
  rows: readonly (readonly string[])[],
  paddedCellMax = PADDED_CELL_MAX,
): string {
  const columns = head.map((title, at) => [title, ...rows.map((row) => row[at]!)])
  const widths = columns.map((cells, at) => {
    const lengths = cells.map(widthOf)
    const short = lengths.filter((length) => length <= paddedCellMax)
    const isRagged = at === columns.length - 1 && short.length < lengths.length
    return isRagged ? lengths[0]! : Math.max(...short)
  })
  const rule = widths.map((width) => '-'.repeat(width))
  const pad = (cell: string, at: number) => cell.padEnd(widths[at]! + cell.length - widthOf(cell))
  const lines = [head, rule, ...rows].map((row) => `| ${row.map(pad).join(' | ')} |`)
  return lines.join('\n')
}

/** Chinese characters and their punctuation take two columns. */
function widthOf(cell: string): number {
  return cell.replaceAll(/[\u3000-\u9fff\uff01-\uff60]/g, '  ').length
}
