import Table from 'cli-table3';

/** Formats a text table that ends with a newline. `columns` maps each heading to its alignment. */
export function formatTable(columns: Record<string, 'left' | 'right'>, rows: readonly (readonly string[])[]): string {
  const table = new Table({
    head: Object.keys(columns),
    colAligns: Object.values(columns),
    style: { head: [], border: [], compact: true },
  });
  table.push(...rows.map((row) => [...row]));
  return `${table.toString()}\n`;
}
