import { expect, it, onTestFinished, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { openPod } from '../../../../src/replication/state/stateful-set/pod.ts';

const set = { name: 'app', domain: 'app.test', port: 4100, initialMemberCount: 3, removeAfterMs: 5000 };
const volumeId = (digit: number): string => String(digit).repeat(16);
const founding = [0, 1, 2].map(volumeId);

/** Mocks for the pod app-1, which either leads or has a blank volume. */
function mocks(role: 'leader' | 'blank') {
  const clock = new VirtualClock();
  const status = {
    role,
    term: 1,
    lastIndex: role === 'leader' ? 5 : 0,
    storedIndex: 0,
    leader: null,
    failed: null as Error | null,
    peers: [],
    addresses: {},
  };
  const node = {
    status: () => status,
    found: vi.fn(),
    changeMembers: vi.fn(),
    read: vi.fn(),
    close: vi.fn(async () => {}),
  };
  const send = vi.fn<(to: string, message: { type: string }) => void>();
  const listen = vi.fn((_: { message(from: string, message: object): void }) => () => {});
  const peers = ['app-0', 'client'].map((id) => ({ id, connected: true }));
  const transport = { id: 'app-1', channel: () => ({ send, listen }), status: () => ({ peers }), setAddress: vi.fn() };
  const store = {
    read: async () => ({ id: volumeId(1), founding: role === 'leader' ? founding : null }),
    write: vi.fn(async () => {}),
  };
  const onError = vi.fn();
  const options = {
    set,
    transport: transport as never,
    group: 'raft',
    store,
    newVolumeId: volumeId(8),
    clock,
    electionTimeoutMs: 100,
    onError,
  };
  const open = async () => {
    const pod = await openPod(options, async () => node);
    onTestFinished(() => pod.close());
    await clock.run(0);
    return pod;
  };
  const receive = (type: string, volume: object, from = 'app-0'): Promise<void> => {
    listen.mock.lastCall![0].message(from, { type, domain: set.domain, volume, leader: null });
    return clock.run(10);
  };
  const receiversOf = (type: string) =>
    send.mock.calls.filter(([, message]) => message.type === type).map(([to]) => to);
  return { clock, status, node, transport, store, onError, open, receive, receiversOf };
}

it('opening a pod fails and closes the node if the protocol does not support `statefulSet`', async () => {
  const { node, open } = mocks('blank');
  Object.assign(node, { promote() {} });
  await expect(open()).rejects.toMatchObject({ option: 'statefulSet' });
  expect(node.close).toHaveBeenCalledOnce();
});

it('a pod sends `hello` only to other pods, and stops sending when its node fails', async () => {
  const { clock, status, open, receiversOf } = mocks('leader');
  await open();
  await clock.run(30);
  status.failed = new Error('disk');
  await clock.run(60);
  expect(receiversOf('hello')).toEqual(['app-0']);
});

it('opening a pod does not change the addresses of initial members or clients', async () => {
  const { transport, open } = mocks('leader');
  await open();
  expect(transport.setAddress).not.toHaveBeenCalled();
});

it('a pod with a new volume sends `hello` only once the volume metadata is durable', async () => {
  const { clock, status, store, open, receiversOf } = mocks('leader');
  status.lastIndex = 0;
  store.write.mockRejectedValue(new Error('disk'));
  await open();
  await clock.run(60);
  expect(receiversOf('hello')).toEqual([]);
  store.write.mockResolvedValue();
  await clock.run(60);
  expect(receiversOf('hello')).toContain('app-0');
});

it.each([
  ['app-0', 1, 1],
  ['app-0', 7, 0],
  ['client', 1, 0],
])(
  'a pod stores a `welcome` only from a pod and for its own volume (from: %s, volume: %i, writes: %i)',
  async (from, digit, writes) => {
    const { store, open, receive } = mocks('blank');
    await open();
    await receive('welcome', { id: volumeId(digit), founding: [volumeId(0)] }, from);
    expect(store.write).toHaveBeenCalledTimes(writes);
  },
);

it.each(['closes', 'fails'])(
  'a bootstrapping pod writes no volume metadata if it %s before the first entry is durable',
  async (end) => {
    const { clock, status, node, store, open, receive } = mocks('blank');
    const pod = await open();
    await receive('hello', { id: volumeId(0), founding });
    if (end === 'closes') await pod.close();
    else status.failed = new Error('disk');
    await clock.run(60);
    expect(node.found).toHaveBeenCalledOnce();
    expect(store.write).not.toHaveBeenCalled();
  },
);

it("a leader with `onError` emits no process warning when a pod's volume is replaced", async () => {
  const emitWarning = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => emitWarning.mockRestore());
  const { status, open, receive, receiversOf } = mocks('leader');
  status.addresses = { 'app-0': 'app-0.app.test:4100' };
  await open();
  await receive('hello', { id: volumeId(7), founding: null });
  expect([receiversOf('welcome'), emitWarning.mock.calls]).toEqual([['app-0'], []]);
});

it("repeated `hello` messages from another cluster's pod cause one `journal-mismatch` error", async () => {
  const { onError, open, receive } = mocks('leader');
  await open();
  for (let count = 0; count < 3; count++) await receive('hello', { id: volumeId(7), founding: [volumeId(7)] });
  expect(onError.mock.calls).toMatchObject([[{ code: 'journal-mismatch' }]]);
});

it.each([
  [{}, ['app-0']],
  [{ term: 2 }, []],
  [{ role: 'follower' }, []],
])(
  "if the leader's status changes to %j while it removes a pod, it sends `welcome` to %j",
  async (change, welcomed) => {
    const { status, node, open, receive, receiversOf } = mocks('leader');
    node.read.mockImplementation(() => void Object.assign(status, change));
    await open();
    await receive('hello', { id: volumeId(7), founding: null });
    expect(receiversOf('welcome')).toEqual(welcomed);
  },
);

it.each([
  ['journal-full', 1],
  ['change-in-progress', 0],
])('a removal that fails with %s sends no `welcome` and reports %i errors', async (code, reports) => {
  const { node, onError, open, receive, receiversOf } = mocks('leader');
  node.changeMembers.mockRejectedValue(new QuorateError(code, 'refused'));
  await open();
  await receive('hello', { id: volumeId(7), founding: null });
  expect([receiversOf('welcome'), onError.mock.calls.length]).toEqual([[], reports]);
});
