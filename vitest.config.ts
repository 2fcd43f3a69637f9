import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig, type UserWorkspaceConfig } from 'vitest/config';
import { entries } from './scripts/entries.js';
import { budget, isThorough } from './test/support/budget.ts';
import { groupOf, ISOLATED_GROUP, suiteOfFile, suitesOf, testFiles, type Suite } from './test/support/suites.ts';

const suites = suitesOf(process.env['TEST_SUITE']);
// Node.js loads the modules itself. Vite takes much longer to load them, and turns each use of an import into a call of a
// getter. But only Vite can measure coverage and watch files.
const needsVite = !process.argv.includes('run') || process.argv.some((argument) => argument.startsWith('--coverage'));
// Workers allocate fast, and all cores are busy. A larger heap and no helper threads save a tenth of the CPU time.
const lessCollecting = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--single-threaded-gc',
  '--no-flush-bytecode',
];
// Node.js reads these certificates at each start. Tests start many processes, and bring their own certificates.
if (!suites.includes('long')) delete process.env['NODE_EXTRA_CA_CERTS'];

const files = testFiles().map((path) => ({ path, suite: suiteOfFile(path), group: groupOf(path) }));
const groups = [...new Set(files.map(({ group }) => group))];

const projectOf = (suite: Suite, group: string): UserWorkspaceConfig => ({
  resolve: {
    // Tests and examples import the package by its public names; in tests these are the sources.
    alias: entries.map(({ name, source }) => ({
      find: new RegExp(`^${name}$`),
      replacement: fileURLToPath(new URL(source, import.meta.url)),
    })),
  },
  test: {
    name: suite + group,
    include: files.filter((file) => file.suite === suite && file.group === group).map(({ path }) => path),
    env: { TEST_SERVERS: suite === 'quick' ? 'hidden' : (process.env['TEST_SERVERS'] ?? 'required') },
    experimental: { viteModuleRunner: needsVite, nodeLoader: false },
    setupFiles: ['test/support/setup.ts'],
    // Tests let many things fail to which nobody listens. Those that are about warnings catch them before Node.js prints them.
    execArgv: ['--disable-warning=QuorateWarning', '--conditions=quorate-source', ...lessCollecting],
    // Far longer than any needs: on a busy machine what explores or simulates may take five times as long as on an idle one.
    testTimeout: budget(120_000, 300_000),
    // Hooks start servers and remove folders, which takes seconds while the disk is busy.
    hookTimeout: 60_000,
    // Less than a test has, so that it fails with the value that it saw last.
    expect: { poll: { timeout: 30_000 } },
    // Files share the modules of their worker: loading them anew took half of the time. So what a helper keeps, or does before
    // and after the tests of a file, begins when the file calls it, not when it is imported.
    // With long budgets, each file gets its own worker: in a shared one, hours of virtual time took many times as long.
    isolate: isThorough || group === ISOLATED_GROUP,
  },
});

export default defineConfig({
  test: {
    projects: suites.flatMap((suite) => groups.map((group) => projectOf(suite, group))),
    // More than cores: some files wait for sockets, and system files for servers too.
    maxWorkers: availableParallelism() + (suites.includes('system') ? 2 : 1),
  },
});
