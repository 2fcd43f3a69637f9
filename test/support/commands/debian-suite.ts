/** Unpacks servers from another Debian suite into a folder. It installs nothing, and leaves the system's apt state alone. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

function mirrorOfThisSystem(): string {
  const args = ['indextargets', '--no-release-info', '--format', '$(REPO_URI)'];
  const uris = execFileSync('apt-get', args, { encoding: 'utf8' }).split('\n');
  const mirror = process.env['DEBIAN_MIRROR'] ?? uris.find((uri) => /\/debian\/?$/.test(uri));
  if (mirror === undefined) throw new Error("apt has no Debian source; set DEBIAN_MIRROR to a mirror's URL");
  return mirror;
}

/** Returns the folders with the programs of the packages. With `libc6` among them, they run on the suite's libraries. */
export function unpackFromSuite(folder: string, suite: string, packages: readonly string[]): string[] {
  const at = (path: string): string => join(folder, path);
  for (const path of ['lists/partial', 'cache/archives/partial', 'none']) mkdirSync(at(path), { recursive: true });
  writeFileSync(at('sources.list'), `deb [signed-by=${KEYRING}] ${mirrorOfThisSystem()} ${suite} main\n`);
  const settings = Object.entries({
    'Etc::SourceList': 'sources.list',
    'Etc::SourceParts': 'none',
    'State::Lists': 'lists',
    Cache: 'cache',
  }).flatMap(([name, path]) => ['-o', `Dir::${name}=${at(path)}`]);
  for (const args of [['update'], ['download', ...packages]])
    execFileSync('apt-get', ['-qq', '-o', 'Acquire::Retries=3', ...settings, ...args], { cwd: folder, stdio: 'pipe' });
  for (const name of readdirSync(folder)) if (name.endsWith('.deb')) execFileSync('dpkg', ['-x', at(name), at('root')]);
  const programFolders = [at('root/usr/bin'), at('root/usr/sbin')].filter((path) => existsSync(path));
  if (packages.includes('libc6')) for (const path of programFolders) wrapPrograms(path, at('root/usr'));
  return programFolders;
}

/** Replaces each binary with a script that starts it through the suite's dynamic loader. */
function wrapPrograms(folder: string, usr: string): void {
  const libraries = join(
    usr,
    'lib',
    readdirSync(join(usr, 'lib')).find((name) => name.endsWith('-linux-gnu'))!,
  );
  const loader = join(
    libraries,
    readdirSync(libraries).find((name) => name.startsWith('ld-linux'))!,
  );
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (!entry.isFile() || readFileSync(path).toString('latin1', 1, 4) !== 'ELF') continue;
    renameSync(path, `${path}.elf`);
    const extra = entry.name === 'mariadbd' ? ` '--basedir=${usr}'` : ''; // for its messages and plugins
    const script = `#!/bin/sh\nexec '${loader}' --library-path '${libraries}' '${path}.elf' "$@"${extra}\n`;
    writeFileSync(path, script, { mode: 0o755 });
  }
}
