import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { printedLines, expectedLines } from '../../tooling/example-output.ts';
import { withServers } from '../../tooling/example-servers.ts';
import { UserProject } from '../../tooling/user-project.ts';

const section = readFileSync('docs/guide/detector.md', 'utf8').split('\n## Heartbeats\n')[1]!;
const program = /^```ts\n([^]*?)^```$/m.exec(section)![1]!;

it("the guide's heartbeat example detects its killed worker and exits", { timeout: 600_000 }, async () => {
  execFileSync(process.execPath, ['scripts/build/when-needed.js'], { stdio: 'pipe' });
  const project = new UserProject();
  onTestFinished(() => project.close());
  const { stdout, stderr } = await withServers(program, (code) => project.run(code));
  const promised = expectedLines(program);
  expect(printedLines(stdout, promised)).toEqual(promised);
  expect(stderr).toBe('');
});
