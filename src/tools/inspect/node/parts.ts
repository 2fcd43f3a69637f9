/** The two built-in sections ("parts") of the status page on Node.js: the process and its disks. */
import { statfs } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import { memberOf, type Parts, type PartsOrEngines } from '../parts.ts';
import type { Part } from '../part.ts';

/** Shows this process: its Node.js version, uptime and resource use. */
export function processPart(): Part {
  return {
    kind: 'process',
    status() {
      const { rss, heapUsed } = process.memoryUsage();
      const { user, system } = process.cpuUsage();
      const programVersion = process.env['QUORATE_VERSION']; // set when running under `quorate supervise`
      return {
        pid: process.pid,
        version: process.version,
        ...(programVersion !== undefined && { programVersion }),
        uptimeSeconds: Math.round(process.uptime()),
        memoryBytes: rss,
        heapBytes: heapUsed,
        heapLimitBytes: getHeapStatistics().heap_size_limit,
        cpuSeconds: Math.round((user + system) / 1e5) / 10,
      };
    },
  };
}

/** Shows the disks that hold the journals of the parts: their size, and the space available to this process. */
export function disksPart(parts: Parts | PartsOrEngines): Part {
  const opened: unknown[] = Object.values(parts);
  // Ignore rejections here: the inspection itself reports a part that fails to open.
  for (const [i, partOrPromise] of opened.entries()) {
    const setOpened = (part: unknown): unknown => (opened[i] = part);
    Promise.resolve(partOrPromise).then(setOpened, () => setOpened(null));
  }
  return { kind: 'disks', status: () => Promise.all(Array.from(new Set(opened.flatMap(directoryOf)), readDiskUsage)) };
}

function directoryOf(part: unknown): string[] {
  const { journal } = Object(memberOf(part) ?? part) as { readonly journal?: { readonly directory?: unknown } };
  return typeof journal?.directory === 'string' ? [journal.directory] : [];
}

async function readDiskUsage(directory: string): Promise<object> {
  const stats = await statfs(directory);
  return { directory, bytes: stats.blocks * stats.frsize, freeBytes: stats.bavail * stats.frsize };
}
