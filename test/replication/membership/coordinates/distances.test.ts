import { expect, it, vi } from 'vitest';
import { distance } from '../../../../src/replication/membership/coordinates/coordinate.ts';
import { Distances } from '../../../../src/replication/membership/coordinates/distances.ts';
import { NetworkPosition } from '../../../../src/replication/membership/coordinates/position.ts';

it("`Distances` uses each peer's latest coordinate, and publishes the local coordinate", () => {
  let answered: (ping: object) => void = () => {};
  const locate = vi.fn();
  const on = (_: string, listener: typeof answered) => (answered = listener);
  const random = () => 0.9;
  const distances = new Distances({ on, locate } as never, random);
  const own = new NetworkPosition(random);
  const other = new NetworkPosition(random);
  expect(locate).toHaveBeenLastCalledWith(own.coordinate);
  const answer = (peer: string, roundTripMs: number) => {
    other.observe('a', 3 * roundTripMs, own.coordinate);
    const coordinate = structuredClone(other.coordinate);
    own.observe(peer, roundTripMs, coordinate);
    answered({ peer, roundTripMs, coordinate });
    return coordinate;
  };
  answer('b', 11);
  const c = answer('c', 37);
  const b = answer('b', 83);
  answered({ peer: 'd', roundTripMs: 5, coordinate: null });
  expect(locate).toHaveBeenLastCalledWith(own.coordinate);
  expect([distances.to('b'), distances.between('b', 'c')]).toEqual([distance(own.coordinate, b), distance(b, c)]);
  expect([distances.to('d'), distances.between('b', 'd')]).toEqual([undefined, undefined]);
});

const at = (x: unknown, adjustment = 0, error = 1) => [x as number, 0, 0, 0, 0, 0, 0, 0, 1, adjustment, error];

it("`distance` ignores a coordinate's adjustment if the result would be zero or negative", () => {
  expect([-9, -10, -11].map((adjustment) => distance(at(0), at(8, adjustment)))).toEqual([1, 10, 10]);
});

it.each([
  ['too large an error', at(1, 0, 1.6)],
  ['a string', at('1')],
  ['too few numbers', [1]],
])('`Distances` has no estimate for a member whose coordinate has %s', (_, coordinate) => {
  let answered: (ping: object) => void = () => {};
  const on = (_: string, listener: typeof answered) => (answered = listener);
  const distances = new Distances({ on, locate() {} } as never, () => 0.9);
  answered({ peer: 'b', roundTripMs: 5, coordinate });
  answered({ peer: 'c', roundTripMs: 5, coordinate: at(1) });
  expect([distances.to('b'), distances.between('b', 'c')]).toEqual([undefined, undefined]);
});
