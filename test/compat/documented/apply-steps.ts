// Applies the changelog's upgrade steps to the last release's programs.

/** The edits of each step, by its title. Every match of `replace` in the named programs becomes `by`. */
export type Steps = Record<string, { programs: string[]; replace: string | RegExp; by: string }[]>;

/** The titles in the first column of the table of upgrade steps, in the changelog's newest section. */
function stepTitles(changelog: string): string[] {
  const [, newest = ''] = changelog.split(/^## /m);
  const table = newest.split(/^### /m).find((section) => section.startsWith('Upgrade steps\n')) ?? '';
  return Array.from(table.matchAll(/^\| \*\*(.+?)\*\* +\|/gm), ([, title]) => title!);
}

/** Returns the edited programs. Throws if the changelog lacks a step, or if an edit does not fit its program. */
export function applySteps(
  programs: ReadonlyMap<string, string>,
  steps: Steps,
  changelog: string,
): Map<string, string> {
  const titles = stepTitles(changelog);
  const edited = new Map(programs);
  for (const [title, edits] of Object.entries(steps)) {
    if (!titles.includes(title))
      throw new Error(`The changelog has no upgrade step "${title}". Add a row with that title in bold to its table.`);
    for (const { programs: names, replace, by } of edits) {
      for (const name of names) {
        const code = edited.get(name);
        if (code === undefined) throw new Error(`The step "${title}" edits ${name}, which the last release lacks.`);
        edited.set(name, code.replaceAll(replace, by));
        if (edited.get(name) === code) throw new Error(`The step "${title}" finds no ${replace} in ${name}.`);
      }
    }
  }
  return edited;
}
