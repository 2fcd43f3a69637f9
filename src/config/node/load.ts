import type * as Toml from 'smol-toml';
import type * as Yaml from 'yaml';
import { loadOptional } from '../../core/index.js';

export type { Node as YamlNode, Pair as YamlPair } from 'yaml';

/**
 * Loads the package `yaml`, an optional peer: only those who have such files install it.
 *
 * @throws QuorateError with code `missing-package`
 */
export function loadYaml(): Promise<typeof Yaml> {
  return loadOptional('yaml', 'a file in YAML', () => import('yaml'));
}

/**
 * Loads the package `smol-toml`, an optional peer.
 *
 * @throws QuorateError with code `missing-package`
 */
export function loadToml(): Promise<typeof Toml> {
  return loadOptional('smol-toml', 'a file in TOML', () => import('smol-toml'));
}
