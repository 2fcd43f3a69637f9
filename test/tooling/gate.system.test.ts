import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

/**
 * A mock command that prints its arguments, writes a report of three tests if asked to, and fails if its command line
 * contains `$FAILING`.
 */
const MOCK = `#!/bin/sh
echo "called: $(basename "$0") $*"
for word; do case $word in --outputFile.json=*)
  mkdir -p .reports
  echo '{"numPassedTests":3,"numFailedTests":0,"testResults":[]}' > "\${word#*=}"
esac; done
case "$(basename "$0") $*" in *"$FAILING"*) exit 1; esac
`;

/** Runs a copy of the CI script, with npm and the other scripts in .ci replaced by mocks. */
function runCi(steps: readonly string[], failing = 'nothing') {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-gate-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const path of ['.ci/run', 'package.json', 'scripts']) cpSync(path, join(folder, path), { recursive: true });
  for (const name of ['npm', 'install-servers', 'without-servers'])
    writeFileSync(join(folder, '.ci', name), MOCK, { mode: 0o755 });
  const env = { PATH: `${join(folder, '.ci')}${delimiter}${process.env['PATH']}`, FAILING: failing };
  const { status, stdout } = spawnSync('bash', ['.ci/run', ...steps], { cwd: folder, env, encoding: 'utf8' });
  return { status, calls: stdout.match(/(?<=^called: ).*/gm) ?? [], lastLine: stdout.trimEnd().split('\n').at(-1) };
}

describe('the CI script', () => {
  it('counts the tests of both suites', () => {
    expect(runCi([])).toMatchObject({ status: 0, lastLine: '6 passed, 0 failed' });
  });

  it.each(['check', 'npm test', 'test:system', 'test:compat', 'demo'])('fails when %s fails', (script) => {
    expect(runCi([], script)).toMatchObject({ status: 1, lastLine: '6 passed, 1 failed' });
  });

  it('stops when a server cannot be installed', () => {
    expect(runCi([], 'install-servers')).toMatchObject({ status: 1, calls: ['npm ci', 'install-servers '] });
  });

  it('runs only the named step', () => {
    expect(runCi(['checks'])).toMatchObject({ status: 0, calls: ['npm run --silent check'] });
  });

  it('rejects an unknown step name before running any step', () => {
    expect(runCi(['checks', 'sytem'])).toMatchObject({ status: 2, calls: [] });
  });
});

describe('a missing server', () => {
  const withoutServers = (...args: readonly string[]) =>
    spawnSync(process.execPath, ['--conditions=quorate-source', ...args], {
      env: { PATH: '', XDG_CACHE_HOME: '/nonexistent', TEST_SERVERS: 'required' },
      encoding: 'utf8',
    });

  it('makes the CI server check fail and name the package to install', () => {
    expect(withoutServers('test/support/commands/servers.ts')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining("Install conda-forge's grpcurl"),
    });
  });

  it('makes isInstalled throw when TEST_SERVERS is `required`', () => {
    const asking = "import('./test/support/servers/installed.ts').then(({ isInstalled }) => isInstalled('grpcurl'))";
    expect(withoutServers('-e', asking)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('grpcurl is not installed'),
    });
  });
});
