/** The other builds of quorate that suites measure beside the current one. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { RELEASES, releasePath } from '../../test/compat/released/lib/releases.mjs';
import { SAME_BUILD } from '../harness.js';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));

export interface Build {
  /** The label of its results; `undefined` for the current build. */
  readonly peer: string | undefined;
  /** The folder of its `package.json`. */
  readonly folder: string;
  /** The flags with which a Node.js process, and its children, import `quorate` from this build. */
  readonly flags: readonly string[];
}

export const CURRENT_BUILD: Build = { peer: undefined, folder: ROOT, flags: [] };

/** A second copy of the current build shows the noise. Two releases show losses that add up in small steps. */
export const DEFAULT_BUILDS = ['same', ...Object.keys(RELEASES).slice(-2)];

let chosenBuilds: readonly Build[] = [];

/** @param names - each is `same`, the commit of a release, or the folder of a built package */
export function chooseBuilds(names: readonly string[]): void {
  chosenBuilds = names.map(findBuild);
}

/** The builds to compare the current one with. */
export const otherBuilds = (): readonly Build[] => chosenBuilds;

export const isBuildName = (name: string): boolean =>
  name === 'same' || name in RELEASES || existsSync(join(name, 'dist'));

function findBuild(name: string): Build {
  if (name === 'same') return { ...CURRENT_BUILD, peer: SAME_BUILD };
  const folder = name in RELEASES ? unpackRelease(name) : resolve(name);
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string };
  const hook = new URL(`release.js?folder=${encodeURIComponent(`${pathToFileURL(folder).href}/`)}`, import.meta.url);
  return { peer: `quorate@${name in RELEASES ? version : name}`, folder, flags: ['--import', hook.href] };
}

/** Unpacks a release under `node_modules`, where it resolves the same dependencies as the current build. */
function unpackRelease(commit: string): string {
  const cache = join(ROOT, 'node_modules', '.cache', `quorate-${commit}`);
  if (!existsSync(join(cache, 'package', 'package.json'))) {
    mkdirSync(cache, { recursive: true });
    execFileSync('tar', ['-xzf', releasePath(commit, 'package.tgz')], { cwd: cache });
  }
  return join(cache, 'package');
}
