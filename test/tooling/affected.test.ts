import { expect, it } from 'vitest';
import { affectedTests } from '../support/affected.ts';

const FILES: Record<string, string> = {
  'src/entries/raft.ts':
    "export { Node } from '../raft/node.ts';\nexport { Other } from '../raft/other.ts';\nexport type { Options } from '../raft/options.ts';",
  'src/raft/node.ts': "import {\n  a,\n  type B,\n} from './log.ts';\nconst late = () => import('./late.ts');",
  'src/raft/log.ts': "import './node.ts';\nreadFileSync(path);",
  'test/support/setup.ts': "import { seed } from '../../src/random.ts';\nreadFileSync(path);",
  'test/raft.test.ts': "import { Node as RaftNode } from 'quorate/raft';",
  'test/ring.test.ts': "import { Ring } from '../src/ring.ts';",
  'test/cli.test.ts': "import { run } from './run.ts';",
  'test/run.ts': "import { spawn } from 'node:child_process';",
};
const TESTS = ['test/raft.test.ts', 'test/ring.test.ts', 'test/cli.test.ts'];

it.each([
  ['a source that is imported through a public name', ['src/raft/log.ts'], 'raft cli'],
  ['a source that is imported dynamically', ['src/raft/late.ts'], 'raft cli'],
  ['a deleted source', ['src/ring.ts'], 'ring cli'],
  ['a test file', ['test/ring.test.ts'], 'ring cli'],
  ['a source of which only types are imported', ['src/raft/options.ts'], 'cli'],
  ['an entry point', ['src/entries/raft.ts'], 'raft cli'],
  ['an export of an entry point that no test imports', ['src/raft/other.ts'], 'cli'],
  ['a guide', ['docs/guide/raft.md'], 'cli'],
  ['a source that the setup imports', ['src/random.ts'], 'raft ring cli'],
  ['the lockfile', ['package-lock.json'], 'raft ring cli'],
  ['nothing', [], ''],
])('a change of %s (%j) selects the tests "%s"', (_, changed, expected) => {
  const selected = affectedTests(TESTS, changed, (path) => FILES[path]);
  expect(selected.map((path) => /\w+(?=\.test)/.exec(path)![0]).join(' ')).toBe(expected);
});
