import type * as Toml from 'smol-toml';
import type * as Yaml from 'yaml';
import { exportsOf, missingPackageError, outdatedVersionError } from '../../../core/optional-package.ts';

export type { Node as YamlNode, Pair as YamlPair } from 'yaml';

/** Loads the optional peer dependency `yaml`. @throws QuorateError `missing-package` */
export async function loadYaml(): Promise<typeof Yaml> {
  try {
    const yaml = exportsOf(await import('yaml'));
    if (typeof yaml.LineCounter !== 'function') throw outdatedVersionError('yaml', '2');
    return yaml;
  } catch (cause) {
    throw missingPackageError('yaml', 'a YAML file', cause);
  }
}

export async function loadToml(): Promise<typeof Toml> {
  try {
    return exportsOf(await import('smol-toml'));
  } catch (cause) {
    throw missingPackageError('smol-toml', 'a TOML file', cause);
  }
}
