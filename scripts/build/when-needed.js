/**
 * Builds the package unless it is up to date, and exits with the build's status. As npm's `postprepare` script, it makes
 * a git dependency usable, and does nothing if the build tools are not installed. A `prepare` script would run at the
 * same time, but makes npm warn everyone who installs the tarball.
 *
 * The type declarations take ten times as long as the code. `--code` skips them, and so does `npm ci` in this checkout.
 * They are built on packing and by `npm run build`.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { entries } from '../entries.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const settings = ['package.json', 'package-lock.json', 'tsconfig.json', 'tsconfig.build.json', 'tsup.config.ts'];
const scripts = [
  'scripts/entries.js',
  'scripts/build/merge-chunks.js',
  'scripts/build/prune-declarations.js',
  'scripts/build/describe-constructors.js',
  'scripts/build/declare-entries.js',
  'scripts/build/commonjs.js',
];
/** A lock file with the pid of the building process. Other processes wait, then find the package built. */
const lock = join(tmpdir(), `quorate-build-${root.replaceAll(/\W+/g, '-')}`);
const { npm_lifecycle_event: event, npm_command: command, npm_config_local_prefix: project } = process.env;
const isInstalling = event?.endsWith('prepare') === true;
const isCleanInstall = isInstalling && command === 'ci' && project === resolve(root);
const isCodeEnough = isCleanInstall || process.argv.includes('--code');

/** @param {string} path @returns {number} the modification time; 0 if the file does not exist */
function changedAt(path) {
  return statSync(`${root}/${path}`, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

function isBuilt() {
  // Include folders, whose modification times reveal deleted files.
  const sources = readdirSync(`${root}/src`, { recursive: true, encoding: 'utf8' }).map((path) => `src/${path}`);
  const outputs = entries.flatMap(({ output }) => (isCodeEnough ? output : [output, output.replace(/\.js$/, '.d.ts')]));
  const changed = Math.max(...[...settings, ...scripts, 'src', ...sources].map(changedAt));
  return Math.min(...outputs.map(changedAt)) > changed;
}

/** Tries to acquire the build lock. */
function takeLock() {
  try {
    writeFileSync(lock, String(process.pid), { flag: 'wx' });
    return true;
  } catch {
    return false;
  }
}

/** Whether the lock's owner is alive. A killed process leaves a stale lock. */
function isLocked() {
  try {
    process.kill(Number(readFileSync(lock, 'utf8')) || process.pid, 0);
    return true;
  } catch {
    return false;
  }
}

function build() {
  while (!takeLock()) {
    if (!isLocked()) rmSync(lock, { force: true });
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  }
  try {
    if (isBuilt()) return 0;
    const script = isCodeEnough ? 'build:code' : 'build';
    // On Windows, npm is a batch file, which only a shell can start.
    const { status, error } = spawnSync(`npm run --silent ${script}`, { cwd: root, stdio: 'inherit', shell: true });
    if (error !== undefined) throw error;
    return status ?? 1;
  } finally {
    rmSync(lock, { force: true });
  }
}

const cannotBuild = isInstalling && !existsSync(`${root}/node_modules/tsup`);
if (!cannotBuild && !isBuilt()) process.exitCode = build();
