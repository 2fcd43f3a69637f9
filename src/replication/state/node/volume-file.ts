import { join } from 'node:path';
import { QuorateError } from '../../../core/errors.ts';
import { tryParseJson } from '../../../core/json.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { withDescriptor } from '../../../storage/file/descriptors.ts';
import { nodeFileLayer } from '../../../storage/file/node-file-layer.ts';
import { parseVolume, type VolumeStore } from '../stateful-set/volume.ts';

const NAME = 'stateful-set.json';

/**
 * Stores a Kubernetes pod's volume metadata as a JSON file in its journal directory, replacing the file atomically. The
 * journal must be open.
 *
 * @param cluster - the cluster name. A restore changes it, so metadata with another name belongs to a previous journal
 */
export function volumeFile(directory: string, cluster: string): VolumeStore {
  const path = join(directory, NAME);
  return {
    async read() {
      if (!(await nodeFileLayer.list(directory)).includes(NAME)) return null;
      const content = tryParseJson(await withDescriptor(() => readTextFile(path)));
      const volume = parseVolume(content);
      if (volume !== null) return (content as { readonly cluster?: unknown }).cluster === cluster ? volume : null;
      const remedy = `if the other pods have a majority, delete ${directory}, and this pod will join again`;
      throw new QuorateError('journal-corrupt', `${path} is damaged; ${remedy}`);
    },
    async write(volume) {
      const file = await nodeFileLayer.open(`${path}.new`, 'create');
      try {
        await file.write(Buffer.from(`${JSON.stringify({ cluster, ...volume })}\n`), 0);
        await file.sync('metadata-file');
      } finally {
        await file.close();
      }
      await nodeFileLayer.rename(`${path}.new`, path);
      await nodeFileLayer.syncDirectory(directory, 'metadata-file');
    },
  };
}
