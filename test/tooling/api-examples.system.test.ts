import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readExamples } from '../../scripts/reference/examples.js';
import { guides } from '../../scripts/guides/manual.js';
import { budget } from '../support/budget.ts';
import { calledNames, type CalledName } from './called-names.ts';
import { printedLines, expectedLines } from './example-output.ts';
import { canRun, needsServer, withServers } from './example-servers.ts';
import { UserProject } from './user-project.ts';

const examples = readExamples();
const ofStartPage = readFileSync('docs/index.md', 'utf8').matchAll(/^```ts \[(.*)\]\n([^]*?)^```$/gm);
const programs = [
  ...examples.map(({ module, names, code }) => ({ title: `${names[0]} of ${module}`, page: module, code })),
  ...Array.from(ofStartPage, ([, title, code]) => ({ title: `${title} on the start page`, page: title, code: code! })),
];
/** CI type-checks all examples, but runs only the first server-free example of each import path. */
const sample = programs
  .filter(({ code }) => !needsServer(code))
  .filter(({ page }, at, all) => page !== all[at - 1]?.page);
let project: UserProject;
let called: CalledName[];

beforeAll(() => {
  execFileSync(process.execPath, ['scripts/build/when-needed.js'], { stdio: 'pipe' });
  project = new UserProject();
  called = calledNames();
}, 600_000);

afterAll(() => project.close());

describe('exported names', () => {
  it('every exported function and class has exactly one example', () => {
    const examplesOf = ({ name, modules }: CalledName) =>
      examples.filter(({ module, names }) => modules.includes(module) && names.includes(name));
    expect(called.length).toBeGreaterThan(examples.length);
    expect(called.filter((one) => !one.isConstant && examplesOf(one).length !== 1)).toEqual([]);
  });

  it('every exported name is mentioned in a guide', () => {
    const texts = guides.map(({ path }) => readFileSync(`docs/${path}`, 'utf8')).join('');
    const words = new Set(texts.match(/```[^]*?```|`[^`\n]*`/g)!.flatMap((code) => code.split(/\W+/)));
    expect(called.filter(({ name }) => !words.has(name))).toEqual([]);
  });
});

describe('the API examples', () => {
  it('all examples pass the type check', { timeout: 300_000 }, () => {
    const modules = new Map(programs.map(({ title, code }) => [`${title.replace(/\W+/g, '-')}.ts`, code]));
    expect(project.diagnose(modules)).toEqual([]);
  });

  it('no example is longer than 20 lines', () => {
    expect(programs.filter(({ code }) => code.trimEnd().split('\n').length > 20)).toEqual([]);
  });

  it.each(budget(sample, programs).filter(({ code }) => canRun(code)))(
    '$title prints what its comments say',
    async ({ code }) => {
      const { stdout, stderr } = await withServers(code, (text, env) => project.run(text, env));
      const promised = expectedLines(code);
      expect({ lines: printedLines(stdout, promised), stderr }).toEqual({ lines: promised, stderr: '' });
    },
  );
});
