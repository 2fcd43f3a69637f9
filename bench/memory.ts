import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/** The memory of the process without garbage. Another thread frees array buffers after a collection, and the next collection waits for it. */
export function liveMemory(): NodeJS.MemoryUsage {
  collectGarbage();
  collectGarbage();
  return process.memoryUsage();
}

/** The bytes of all objects and array buffers in use. */
export function liveBytes(): number {
  const { heapUsed, arrayBuffers } = liveMemory();
  return heapUsed + arrayBuffers;
}
