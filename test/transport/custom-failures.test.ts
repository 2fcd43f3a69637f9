import { expect, it, onTestFinished, vi } from 'vitest';
import { damagedProblem, DroppedPackets } from '../../src/transport/custom/dropped-packets.ts';
import { asByteArray, encodePacket, parsePacket } from '../../src/transport/custom/packet.ts';
import { failureOfError, failureOfResult } from '../../src/transport/custom/send-failure.ts';

const problem = damagedProblem('a', 'text');

function watch() {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const reportedAt: number[] = [];
  return { now, reportedAt, packets: new DroppedPackets(() => void reportedAt.push(performance.now())) };
}

it.each([
  [3000, true],
  [60_000, false],
])('a custom transport lists a dropped packet as a problem for %i ms (later packet accepted: %s)', (ms, hasPassed) => {
  const { now, packets } = watch();
  packets.recordAccepted();
  packets.recordDrop('malformed', problem);
  if (hasPassed) packets.recordAccepted();
  now.mockReturnValue(ms - 1);
  expect(packets.problems).toEqual([problem]);
  now.mockReturnValue(ms);
  expect(packets.problems).toEqual([]);
});

it('a custom transport reports a drop reason again only after a minute with no such drops', () => {
  const { now, packets, reportedAt } = watch();
  packets.recordDrop('cluster', problem);
  for (const at of [1, 60_000, 100_000, 160_000]) {
    now.mockReturnValue(at);
    packets.recordDrop('malformed', problem);
  }
  expect(reportedAt).toEqual([0, 1, 160_000]);
});

it.each([
  [undefined, [200, 299, 600, '500']],
  ['refused', [300, 404, 413, 500, 599]],
  ['unreachable', [408, 429, 502, 503, 504]],
])('`failureOfResult` returns the reason %s for the HTTP statuses %j', (reason, statuses) => {
  for (const response of statuses.flatMap((status) => [{ status }, { statusCode: status }]))
    expect(failureOfResult(response, 'b', 1)?.problem.reason).toBe(reason);
});

it('a custom transport treats an HTTP client error with status 413 as an oversized packet', () => {
  const errors = [{ response: { status: 413 } }, { response: { status: 500 } }, null];
  expect(errors.map((error) => failureOfError(error).isTooLarge)).toEqual([true, false, false]);
});

it('a custom transport drains the bodies of error responses from undici and node:http', () => {
  const release = vi.fn();
  failureOfResult({ statusCode: 500, body: { dump: release } }, 'b', 1);
  failureOfResult({ statusCode: 500, resume: release }, 'b', 1);
  expect(release).toHaveBeenCalledTimes(2);
});

it('`asByteArray` respects the offset and length of a DataView', () => {
  expect(asByteArray(new DataView(Uint8Array.of(1, 2, 3, 4).buffer, 1, 2))).toEqual(Uint8Array.of(2, 3));
});

it('a custom transport limits the cluster name to 255 characters', () => {
  const packet = { from: 'a', replyTo: '', to: 'b', channel: 'c', body: Uint8Array.of(1) };
  const parsed = [255, 256].map((length) => parsePacket(encodePacket({ ...packet, cluster: 'x'.repeat(length) })));
  expect(parsed).toMatchObject([packet, null]);
});

it.each([
  ['a reset connection', { code: 'ECONNRESET' }, true],
  ['the status 400', { response: { status: 400 } }, true],
  ['a refused connect', { cause: Object.assign(new Error('refused'), { code: 'ECONNREFUSED' }) }, false],
  ['the status 503', { response: { status: 503 } }, false],
])('an error of `send` with %s (%j) may mean that the packet is too large: %s', (_name, fields, expected) => {
  expect(failureOfError(Object.assign(new Error('failed'), fields)).mayBeTooLarge).toBe(expected);
});
