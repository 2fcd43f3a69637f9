/** A message, or a local event if `from` equals `to`. */
export interface Line {
  /** The time in milliseconds. */
  readonly at: number;
  readonly from: string;
  readonly to: string;
  readonly text: string;
}

/** The distance between two nodes' columns, in characters. */
const GAP = 30;
const LEFT = 8;

/** A sequence diagram as text: a column for each node, in this order, and a row for each line. */
export function diagram(nodes: readonly string[], lines: readonly Line[]): string {
  const column = (node: string): number => LEFT + GAP * nodes.indexOf(node);
  const row = (time: string, mark: string): string[] => {
    const characters = Array.from(time.padEnd(LEFT + GAP * nodes.length));
    for (const node of nodes) characters[column(node)] = mark === '' ? node : mark;
    return characters;
  };
  const rows = lines.map(({ at, from, to, text }) => {
    const characters = row(`${at.toFixed(0).padStart(3)} ms`, '│');
    const [start, end] = [column(from), column(to)];
    if (start === end) return write(characters, start, `● ${text}`);
    const [left, right] = [Math.min(start, end), Math.max(start, end)];
    for (let i = left + 1; i < right; i++) characters[i] = characters[i] === '│' ? '┼' : '─';
    characters[end + (start < end ? -1 : 1)] = start < end ? '▶' : '◀';
    return write(characters, start < end ? left + 3 : right - 3 - text.length - 1, ` ${text} `);
  });
  return [row('', ''), ...rows].map((characters) => `${characters.join('').trimEnd()}\n`).join('');
}

function write(characters: readonly string[], at: number, text: string): string[] {
  return characters.toSpliced(at, text.length, ...text);
}
