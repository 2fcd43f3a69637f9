import { seededRandom } from '../../../../src/entries/core.ts';
import { distance } from '../../../../src/replication/membership/coordinates/coordinate.ts';
import { NetworkPosition } from '../../../../src/replication/membership/coordinates/position.ts';

/** Models round-trip times between `size` processes, with regions, an access latency per process, and noise. */
function syntheticNetwork(size: number, seed: number) {
  const random = seededRandom(seed);
  const regions = Array.from({ length: 6 }, () => [random() * 160, random() * 80]);
  const locations = Array.from({ length: size }, (_, i) => {
    const [x, y] = regions[i % regions.length]!;
    return { x: x! + random() * 6, y: y! + random() * 6, line: 0.5 + random() * 4 };
  });
  const real = (a: number, b: number): number => {
    const [from, to] = [locations[a]!, locations[b]!];
    return Math.sqrt((from.x - to.x) ** 2 + (from.y - to.y) ** 2) + from.line + to.line;
  };
  const noise = (): number => (random() < 0.02 ? 5 : 1) * (1 + 0.1 * random()); // now and then an answer is late
  return { real, random, measure: (a: number, b: number): number => real(a, b) * noise() };
}

/**
 * Has each process measure `rounds` round trips to random peers. Returns the positions and the median relative error.
 */
export function settle(size: number, rounds: number, seed: number, positions?: NetworkPosition[]) {
  const { real, random, measure } = syntheticNetwork(size, seed);
  const all = positions ?? Array.from({ length: size }, () => new NetworkPosition(random));
  for (let round = 0; round < rounds; round++) {
    for (let a = 0; a < size; a++) {
      const b = (a + 1 + Math.floor(random() * (size - 1))) % size;
      all[a]!.observe(`${b}`, measure(a, b), all[b]!.coordinate);
    }
  }
  const errors = all.flatMap((from, a) =>
    all.slice(a + 1).map((to, i) => {
      const truth = real(a, a + 1 + i);
      return Math.abs(distance(from.coordinate, to.coordinate) - truth) / truth;
    }),
  );
  return { all, median: errors.sort((x, y) => x - y)[errors.length >> 1]! };
}
