import { existsSync, readFileSync } from 'node:fs';

/** `name@version` of a package that is installed for the benchmarks, or for the tests. */
export function peer(name: string): string {
  const candidates = ['.', '..'].map(
    (folder) => new URL(`${folder}/node_modules/${name}/package.json`, import.meta.url),
  );
  const manifest = candidates.find(existsSync) ?? candidates[0]!;
  return `${name}@${(JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version}`;
}
