// Runs the examples of the API reference that a release has in its package, with a newer version. They must print what
// their comments say.
//   node --import tsx test/compat/released/run-examples.ts RELEASE OLD NEW
// Runs only the examples of exports that the release added, or all examples in a thorough run. Examples that need a
// server are left out.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { printedLines, expectedLines } from '../../tooling/example-output.js';
import { withServers } from '../../tooling/example-servers.js';
import { UserProject } from '../../tooling/user-project.js';

const [release, old, next] = process.argv.slice(2) as [string, string, string];
const pages = join(old, 'node_modules/quorate/docs/examples');
const added = readFileSync(new URL(`releases/${release}/programs/entries.txt`, import.meta.url), 'utf8').split('\n');
const USUAL_PORTS = /\b(2181|2379|3306|4222|5432|5672|6379|6443|8500|9092)\b/;

function wantedOf(page: string): { readonly title: string; readonly code: string }[] {
  const text = readFileSync(join(pages, page), 'utf8');
  const module = /quorate\S*/.exec(text)![0];
  const names = added.find((line) => line.startsWith(`${module} `))?.split(' ') ?? [];
  const isWanted = (title: string): boolean =>
    process.env['TEST_BUDGET'] === 'thorough' || names.some((name) => title.includes(`\`${name}\``));
  const sections = text.matchAll(/^## (.*)\n[^]*?^```ts\n([^]*?)^```$/gm);
  const all = Array.from(sections, ([, heading, code]) => ({ title: `${heading} of ${module}`, code: code! }));
  return all.filter(({ title, code }) => isWanted(title) && !USUAL_PORTS.test(code));
}

const examples = readdirSync(pages).flatMap(wantedOf);
const project = new UserProject(join(next, 'node_modules/quorate'));
let failed = 0;
for (const { title, code } of examples) {
  try {
    const { stdout } = await withServers(code, (text) => project.run(text));
    const promised = expectedLines(code);
    assert.deepEqual(printedLines(stdout, promised), promised);
  } catch (error) {
    failed++;
    process.stdout.write(`${title}: ${String(error)}\n`);
  }
}
project.close();
process.stdout.write(`${examples.length - failed} of ${examples.length} examples print what they did\n`);
process.exitCode = failed > 0 || examples.length === 0 ? 1 : 0;
