/** Wraps a seeded run, so that its failure names the seed. */
export function namingSeed<Rest extends unknown[], Result>(run: (seed: number, ...rest: Rest) => Result): typeof run {
  return (seed, ...rest) => {
    try {
      return run(seed, ...rest);
    } catch (cause) {
      throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause });
    }
  };
}
