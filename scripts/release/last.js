/**
 * The last release, rebuilt from its commit for the compatibility checks and the benchmarks. Run as a script, this file
 * packs the release into `.cache` and prints the tarball's path.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const LAST_RELEASE = { commit: '27111d899', version: '1.1.0' };

const ROOT = join(import.meta.dirname, '../..');

/** A folder that git ignores. Projects inside it find the checkout's drivers, such as `pg`, in a parent folder. */
export const CACHE = join(ROOT, '.cache');

/** @param {string} cwd @param {string[]} args */
const npm = (cwd, ...args) => execFileSync('npm', [...args, '--loglevel=error'], { cwd, stdio: 'pipe' });

/**
 * Copies files of the last release's commit into a folder.
 *
 * @param {string} folder
 * @param {readonly string[]} paths - git pathspecs
 */
export function exportLastRelease(folder, paths) {
  const { commit, version } = LAST_RELEASE;
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: ROOT }).status !== 0)
    throw new Error(
      `Release ${version} is built from commit ${commit}, which this checkout lacks. ` +
        'In a shallow clone, run "git fetch --unshallow". With actions/checkout, set "fetch-depth: 0".',
    );
  const input = execFileSync('git', ['archive', commit, '--', ...paths], { cwd: ROOT, maxBuffer: Infinity });
  execFileSync('tar', ['-x', '-C', folder], { input });
}

/**
 * Packs a project into an empty folder, and returns the tarball's path.
 *
 * @param {string} project
 * @param {string} folder
 */
export function pack(project, folder) {
  npm(project, 'pack', '--pack-destination', folder);
  return join(folder, ...readdirSync(folder));
}

/**
 * Installs a tarball into a new project, as a user does.
 *
 * @param {string} tarball
 * @param {string} project
 */
export function install(tarball, project) {
  writeFileSync(join(project, 'package.json'), '{ "private": true, "type": "module" }');
  npm(project, 'install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund', '--no-save', tarball);
}

/** Returns a project that has the last release's tarball, and has it installed. The first call builds it. */
export function installLastRelease() {
  const project = join(CACHE, LAST_RELEASE.commit);
  if (existsSync(project)) return project;
  using source = mkdtempDisposableSync(join(tmpdir(), 'quorate-release-'));
  exportLastRelease(source.path, [':!test']);
  process.stderr.write(`Building release ${LAST_RELEASE.version} into ${project} ...\n`);
  npm(source.path, 'ci', '--ignore-scripts', '--prefer-offline');
  mkdirSync(CACHE, { recursive: true });
  // The rename comes last, so that an interrupted build leaves no partial project.
  using unfinished = mkdtempDisposableSync(`${project}-`);
  install(pack(source.path, unfinished.path), unfinished.path);
  renameSync(unfinished.path, project);
  return project;
}

if (import.meta.main) {
  try {
    console.log(join(installLastRelease(), `quorate-${LAST_RELEASE.version}.tgz`));
  } catch (error) {
    console.error(/** @type {Error} */ (error).message);
    process.exitCode = 1;
  }
}
