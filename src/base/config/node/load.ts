import type * as Toml from 'smol-toml';
import type * as Yaml from 'yaml';
import { loadOptional } from '../../core/optional-package.js';

export type { Node as YamlNode, Pair as YamlPair } from 'yaml';

/** Loads an optional peer: only those who have such files install it. @throws QuorateError `missing-package` */
export function loadYaml(): Promise<typeof Yaml> {
  return loadOptional('yaml', 'a file in YAML', () => import('yaml'));
}

export function loadToml(): Promise<typeof Toml> {
  return loadOptional('smol-toml', 'a file in TOML', () => import('smol-toml'));
}
