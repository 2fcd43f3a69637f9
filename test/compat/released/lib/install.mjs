// Installs packages from their tarballs, as users do. Skips folders in which quorate is already installed.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unpackReleased } from './load.mjs';
import { CHECKOUT, manifestOf, temporaryFolder } from './environment.mjs';

/** The programs' other dependencies, installed at the versions that the checkout pins. */
const EXTRA_PACKAGES = [
  '@nats-io/jetstream',
  '@nats-io/transport-node',
  'ioredis',
  'libsql',
  'mysql2',
  'pg',
  'postgres',
  'protobufjs',
  'ws',
  'yalps',
  'yaml',
  'zod',
];

const npm = (cwd, ...args) =>
  execFileSync('npm', [...args, '--ignore-scripts', '--loglevel=error'], { cwd, stdio: 'pipe' });
const isInstalled = (folder) => existsSync(join(folder, 'node_modules/quorate'));

function install(folder, ...packages) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
  npm(folder, 'install', '--prefer-offline', '--no-audit', '--no-fund', '--prefix', folder, ...packages);
}

function packCheckout() {
  const folder = temporaryFolder();
  npm(CHECKOUT, 'pack', '--pack-destination', folder);
  return join(folder, readdirSync(folder)[0]);
}

/** Installs a tarball, or else the built checkout, together with the drivers. */
export function installNext(folder, tarball) {
  if (isInstalled(folder)) return;
  const { devDependencies } = manifestOf(CHECKOUT);
  install(folder, tarball ?? packCheckout(), ...EXTRA_PACKAGES.map((name) => `${name}@${devDependencies[name]}`));
}

/** Installs a release. It borrows the drivers of the folder `next`. */
export function installRelease(folder, release, next) {
  if (isInstalled(folder)) return;
  mkdirSync(folder, { recursive: true });
  const unpacked = unpackReleased(release, folder); // faster than npm, which takes seconds
  install(folder, ...Object.entries(manifestOf(unpacked).dependencies).map((pair) => pair.join('@')));
  renameSync(unpacked, join(folder, 'node_modules/quorate'));
  for (const name of new Set(EXTRA_PACKAGES.map((one) => one.split('/')[0])))
    symlinkSync(join(next, 'node_modules', name), join(folder, 'node_modules', name));
}
