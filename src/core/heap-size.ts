/** Derives the size and the use of V8's old generation from the figures that Node.js reports. */

const MIB = 1_048_576;

/**
 * The heap limit includes the young generation, which holds no long-lived data: up to 192 MiB.
 */
const YOUNG_MIB = 192;

/** The settings that determine the heap size of a process. */
export interface HeapSettings {
  /** `heap_size_limit` of V8. */
  readonly limitBytes: number;
  /** The Node.js command-line options. If an option is repeated, the last value wins. */
  readonly flags: string;
  /** `maxOldGenerationSizeMb` of a worker thread. */
  readonly workerMb: number | undefined;
}

/** The value of `flags` in {@link HeapSettings}. */
export function heapFlagsOf({ env, execArgv }: Pick<NodeJS.Process, 'env' | 'execArgv'>): string {
  return `${env['NODE_OPTIONS'] ?? ''} ${execArgv.join(' ')}`;
}

/** The size of the old generation, which holds long-lived data. */
export function oldSpaceBytes({ limitBytes, flags, workerMb }: HeapSettings): number {
  const flag = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=([1-9]\d*)/g)].at(-1)?.[1];
  const configuredMb = flag === undefined ? workerMb : Number(flag);
  // When V8 picks the sizes, a small heap gets a smaller young generation.
  const oldBytes =
    configuredMb === undefined ? limitBytes - Math.min(YOUNG_MIB * MIB, limitBytes / 4) : configuredMb * MIB;
  return Math.min(oldBytes, limitBytes);
}

/** The used bytes of all heap spaces except the young generation. */
export function usedOldBytes(spaces: readonly { space_name: string; space_used_size: number }[]): number {
  const old = spaces.filter(({ space_name }) => !space_name.startsWith('new_'));
  return old.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}
