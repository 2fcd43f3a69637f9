import { execFile, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { isThorough } from '../support/budget.ts';

/** The modification times of the sources and of the build output, in seconds. */
const [WRITTEN, BUILT] = [1_000_000, 2_000_000];

let project: string;

// Creates a project whose build script writes a marker file.
beforeEach(() => {
  project = mkdtempSync(join(tmpdir(), 'quorate-build-'));
  for (const folder of ['src', 'dist', 'scripts', 'scripts/build']) mkdirSync(join(project, folder));
  writeManifest(`node -e "require('fs').writeFileSync('ran', '')"`);
  write('src/index.ts', WRITTEN);
  for (const file of ['build/when-needed.js', 'entries.js']) {
    cpSync(`scripts/${file}`, join(project, 'scripts', file));
    utimesSync(join(project, 'scripts', file), WRITTEN, WRITTEN);
  }
  for (const file of ['dist/index.js', 'dist/index.d.ts']) write(file, BUILT);
  utimesSync(join(project, 'src'), WRITTEN, WRITTEN);
});

afterEach(() => {
  rmSync(project, { recursive: true, force: true });
});

function write(path: string, at: number, text = ''): void {
  writeFileSync(join(project, path), text);
  utimesSync(join(project, path), at, at);
}

function writeManifest(build: string): void {
  const scripts = { build, 'build:code': 'touch ran-for-code' };
  write('package.json', WRITTEN, JSON.stringify({ name: 'p', type: 'module', bin: {}, scripts }));
}

/** Runs the script; returns its exit code and whether it built. */
function run(lifecycle = 'demo'): readonly [exitCode: number | null, built: boolean] {
  const env = { ...process.env, npm_lifecycle_event: lifecycle };
  const { status } = spawnSync(process.execPath, ['scripts/build/when-needed.js'], { cwd: project, env });
  return [status, existsSync(join(project, 'ran'))];
}

describe('build-when-needed', () => {
  it('does nothing when nothing has changed', () => {
    expect(run()).toEqual([0, false]);
  });

  it('builds when a source file is newer than the output', () => {
    write('src/index.ts', BUILT + 1);
    expect(run()).toEqual([0, true]);
  });

  it.runIf(isThorough)('builds when a source file has been deleted', () => {
    utimesSync(join(project, 'src'), BUILT + 1, BUILT + 1);
    expect(run()).toEqual([0, true]);
  });

  it.runIf(isThorough)('builds when an output file is missing', () => {
    rmSync(join(project, 'dist/index.d.ts'));
    expect(run()).toEqual([0, true]);
  });

  it.runIf(isThorough)('skips the build during `prepare` if the build tools are not installed', () => {
    rmSync(join(project, 'dist/index.js'));
    expect(run('prepare')).toEqual([0, false]);
    mkdirSync(join(project, 'node_modules/tsup'), { recursive: true });
    expect(run('prepare')).toEqual([0, true]);
  });

  it.each([
    ['npm ci', { npm_command: 'ci' }, 'ran-for-code'],
    ['npm ci, after `prepare`', { npm_command: 'ci', npm_lifecycle_event: 'postprepare' }, 'ran-for-code'],
    ['npm ci in a dependent project', { npm_command: 'ci', npm_config_local_prefix: tmpdir() }, 'ran'],
    ['npm pack', { npm_command: 'pack' }, 'ran'],
  ])('skips type declarations only for npm ci in this repository: %s', (_, variables, trace) => {
    rmSync(join(project, 'dist/index.js'));
    mkdirSync(join(project, 'node_modules/tsup'), { recursive: true });
    const env = {
      ...process.env,
      npm_lifecycle_event: 'prepare',
      npm_config_local_prefix: realpathSync(project),
      ...variables,
    };
    spawnSync(process.execPath, ['scripts/build/when-needed.js'], { cwd: project, env });
    expect(readdirSync(project).filter((file) => file.startsWith('ran'))).toEqual([trace]);
  });

  it('builds only once when run twice concurrently', async () => {
    const build = `const fs = require('fs'); fs.appendFileSync('ran', 'x'); fs.writeFileSync('dist/index.js', '')`;
    writeManifest(`node -e "${build}"`);
    rmSync(join(project, 'dist/index.js'));
    const runs = [1, 2].map(() =>
      promisify(execFile)(process.execPath, ['scripts/build/when-needed.js'], { cwd: project }),
    );
    await Promise.all(runs);
    expect(readFileSync(join(project, 'ran'), 'utf8')).toBe('x');
  });

  it.runIf(isThorough)("exits with the build's exit code when the build fails", () => {
    writeManifest('exit 3');
    rmSync(join(project, 'dist/index.js'));
    expect(run()).toEqual([3, false]);
  });
});
