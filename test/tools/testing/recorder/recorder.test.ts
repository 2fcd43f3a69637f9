import { describe, expect, it, vi } from 'vitest';
import { systemClock, type NodeId } from '../../../../src/entries/core.ts';
import {
  formatRecording,
  parseRecording,
  raftReplayRules,
  RecordingTransport,
  replayRecording,
  VirtualClock,
  zabReplayRules,
  type Recording,
  type ReplayOptions,
  type ReplayResult,
} from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../../../src/entries/transport/tcp.ts';
import { recordedRun, replayOnFreshNode, withoutIdentity } from './recorder-setup.ts';

describe('a recording', () => {
  it('replays against a fresh node without a mismatch', async () => {
    for (const id of ['b', 'c']) {
      const recording = await recordedRun(id);
      const sent = recording.events.filter((event) => {
        return event.type === 'send' && event.taken && withoutIdentity(event.message) !== undefined;
      });
      expect(sent.length).toBeGreaterThan(10);
      expect(await replayOnFreshNode(recording)).toMatchObject({ mismatch: null, compared: sent.length });
    }
  });

  it('round-trips through `formatRecording` and `parseRecording`', async () => {
    const recording = await recordedRun('b');
    expect(parseRecording(formatRecording(recording))).toEqual(recording);
    const message = {
      bytes: Uint8Array.of(0, 255),
      $bytes: 'AA==',
      list: [{ $object: 1 }, { $bytes: 'AA==' }, { one: 1 }, null, -0.5],
    };
    const own: Recording = {
      node: 'a',
      events: [{ type: 'send', at: 1, channel: 'c', peer: 'b', message, taken: true }],
      cut: true,
    };
    expect(parseRecording(formatRecording(own))).toEqual(own);
  });

  it('forwards addresses, channel options and size limits to the wrapped transport', async () => {
    const inner = new MemoryNetwork().transport('a');
    const limited = Object.assign(inner.channel('c'), { maxBytesTo: (to: NodeId) => to.length });
    const channel = vi.spyOn(inner, 'channel').mockReturnValue(limited);
    const setAddress = vi.spyOn(inner, 'setAddress');
    const options = { codec: raftReplayRules().codec!('raft')! };
    await using transport = new RecordingTransport(inner);
    transport.setAddress('b', 'there');
    expect(transport.channel('c', options).maxBytesTo!('far')).toBe(3);
    expect(channel).toHaveBeenCalledWith('c', options);
    expect(setAddress).toHaveBeenCalledWith('b', 'there');
  });

  it('records times relative to its start, and marks a dropped message', async () => {
    const clock = new VirtualClock();
    clock.advance(100);
    await using transport = new RecordingTransport(new MemoryNetwork().transport('a'), { clock });
    clock.advance(7);
    expect(transport.channel('c').send('absent', 1)).toBe(false);
    expect(transport.recording().events).toMatchObject([{ at: 7, taken: false }]);
  });

  it('stops at `maxEvents` or `maxCharacters` and sets `cut`', async () => {
    const network = new MemoryNetwork();
    const clock = new VirtualClock();
    const few = new RecordingTransport(network.transport('a'), { clock, maxEvents: 3 });
    const short = new RecordingTransport(network.transport('b'), { clock, maxCharacters: 200 });
    for (const transport of [few, short]) {
      for (let i = 0; i < 10; i++) transport.channel('c').send('x', i);
      expect(transport.recording().cut).toBe(true);
    }
    expect(few.recording().events).toHaveLength(3);
    expect(short.toText().length).toBeLessThan(300);
    expect(() => new RecordingTransport(few, { clock, maxEvents: 0 })).toThrow('maxEvents is 0');
  });
});

describe('parseRecording', () => {
  const header = '{"recording":1,"node":"a"}';
  it.each([
    ['', 'must begin with a header'],
    ['{"node":"a"}', 'line 1 must be the header'],
    ['{"recording":2,"node":"a"}', 'the recording has version 2, and this version of quorate reads version 1'],
    ['{"recording":1,"node":""}', 'line 1 must be the header'],
    [`${header}\nnull`, 'line 2 is not a JSON object'],
    [`${header}\n{"type":"peer","peer":"b","up":true}`, '"channel" must be'],
    [`${header}\n{"type":"peer","channel":"c","peer":"b","up":true,"at":"1"}`, '"at" must be'],
    [`${header}\nhello`, 'line 2 is not valid JSON'],
    [`${header}\n[]`, 'line 2 is not a JSON object'],
    [`${header}\n{"type":"send","channel":"c","peer":"b"}`, 'line 2: "message" is missing'],
    [`${header}\n{"type":"send","channel":"c","peer":"b","message":1,"at":-1}`, '"at" must be a number'],
    [`${header}\n{"type":"send","channel":"c","peer":"b","message":1,"at":1e999}`, '"at" must be a number'],
    [`${header}\n{"type":"send","channel":"c","peer":"b","message":[1e999]}`, 'a number in a message is not finite'],
    [`${header}\n{"type":"send","channel":"c","peer":"b","message":1,"taken":1}`, '"taken" must be'],
    [`${header}\n{"type":"peer","channel":"c","peer":"b"}`, '"up" must be'],
    [`${header}\n{"type":"hm","channel":"c","peer":"b"}`, '"type" must be'],
    [`${header}\n{"type":"send","channel":"","peer":"b","message":1}`, '"channel" must be'],
    [`${header}\n{"type":"send","channel":"c","peer":"","message":1}`, '"peer" must be'],
    [`${header}\n{"type":"send","channel":"c","peer":"b","message":{"$bytes":"?"}}`, '$bytes is not valid base64'],
  ])('refuses %j', (text, problem) => {
    expect(() => parseRecording(text)).toThrow(problem);
  });

  it('accepts a byte-order mark, UTF-16, comments and any line ending', () => {
    const lines = [header, '  # a comment', '', '{"type":"send","channel":"c","peer":"b","message":"größer"}'];
    const expected = parseRecording(lines.join('\n'));
    expect(expected.events).toHaveLength(1);
    for (const end of ['\n', '\r\n', '\r']) {
      const text = `\uFEFF${lines.join(end)}${end}${end}  ${end}`;
      for (const content of [text, Buffer.from(text), Buffer.from(text, 'utf16le')]) {
        expect(parseRecording(content)).toEqual(expected);
      }
    }
  });

  it('accepts messages nested up to 64 levels and rejects deeper ones', () => {
    const nested = (depth: number): string => {
      const message = '['.repeat(depth - 1) + '1' + ']'.repeat(depth - 1);
      return `${header}\n{"type":"send","channel":"c","peer":"b","message":${message}}`;
    };
    expect(parseRecording(nested(64)).events).toHaveLength(1);
    for (const depth of [65, 200_000]) expect(() => parseRecording(nested(depth))).toThrow('nested deeper than 64');
  });
});

describe('replayRecording', () => {
  it('replays peers over TCP, waiting for each reply from the node', async () => {
    const script = parseRecording(`{"recording":1,"node":"a"}
# the node answers each question by its number and the time
{"type":"receive","channel":"c","peer":"b","message":1}
{"type":"send","channel":"c","peer":"b","message":{"answer":1,"time":0}}
{"type":"receive","channel":"c","peer":"x","message":2}
{"type":"send","channel":"c","peer":"x","message":{"answer":2,"time":0}}
`);
    const tcp = { cluster: 'test', listen: { host: '127.0.0.1', port: 0 } };
    const node = await openTcpTransport({ id: 'a', ...tcp });
    let add = 0;
    const answer = (from: NodeId, message: unknown): void => {
      node.channel('c').send(from, { answer: (message as number) + add, time: systemClock.now() });
    };
    node.channel('c').listen({ message: answer });
    const options = {
      open: (id: NodeId) => openTcpTransport({ id, ...tcp, addresses: { a: node.address! } }),
      clock: systemClock,
      pace: 'answers' as const,
      timeoutMs: 2000,
      normalise: (message: unknown) => (message as { answer: number }).answer,
    };
    expect(await replayRecording(script, options)).toEqual({ mismatch: null, compared: 2, played: 2 });
    add = 1;
    const { mismatch } = await replayRecording(script, options);
    expect(mismatch).toMatch('message 1 to b on channel c (at 0 ms): expected 1, got 2');
    await node.close();
    expect((await replayRecording(script, { ...options, timeoutMs: 50 })).mismatch).toMatch('got nothing within 50 ms');
  });

  it('rejects when its signal aborts or its options are invalid', async () => {
    const recording: Recording = {
      node: 'a',
      events: [{ type: 'send', at: 0, channel: 'c', peer: 'b', message: 1, taken: true }],
      cut: false,
    };
    const network = new MemoryNetwork();
    const options = { open: (id: NodeId) => network.transport(id), clock: new VirtualClock() };
    const reason = new Error('enough');
    await expect(replayRecording(recording, { ...options, signal: AbortSignal.abort(reason) })).rejects.toBe(reason);
    await expect(replayRecording(recording, { ...options, timeoutMs: 0 })).rejects.toThrow('timeoutMs is 0');
    await expect(replayRecording(recording, { ...options, pace: 'x' as 'time' })).rejects.toThrow('pace is "x"');
  });
});

/**
 * Replays a script against a mock node that responds through `act`. `toldAt` lists the times at which the node received
 * messages.
 */
async function replayScript(
  lines: readonly string[],
  act: (message: number, send: (message: unknown) => void, clock: VirtualClock) => void,
  options: Partial<ReplayOptions>,
): Promise<ReplayResult & { readonly toldAt: readonly number[] }> {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const toldAt: number[] = [];
  const channel = network.transport('a').channel('c');
  channel.listen({
    message(from, message) {
      toldAt.push(clock.now());
      act(message as number, (answer) => channel.send(from, answer), clock);
    },
  });
  const result = replayRecording(parseRecording(['{"recording":1,"node":"a"}', ...lines].join('\n')), {
    open: (id) => network.transport(id),
    clock,
    pace: 'answers',
    ...options,
  });
  await clock.run(10_000);
  return { ...(await result), toldAt };
}

const incoming = (message: number, at = 0): string =>
  JSON.stringify({ type: 'receive', channel: 'c', peer: 'b', message, at });
const outgoing = (message: unknown, at = 0): string =>
  JSON.stringify({ type: 'send', channel: 'c', peer: 'b', message, at });

describe('replay rules', () => {
  const covers = (later: unknown, earlier: unknown): boolean => (later as number) > (earlier as number);
  const coalesced = [incoming(1), incoming(2), outgoing(2), incoming(3), outgoing(3)];
  const single = [incoming(1), incoming(2), outgoing(1), outgoing(2), incoming(3), outgoing(3)];

  it('`covers` allows coalesced messages in either the recording or the replay', async () => {
    const each = await replayScript(coalesced, (message, send) => send(message), { covers });
    const few = await replayScript(single, (message, send) => message > 1 && send(message), { covers });
    expect(each.mismatch).toBeNull();
    expect(few.mismatch).toBeNull();
  });

  it('requires an exact match when `covers` is not set', async () => {
    const { mismatch } = await replayScript(coalesced, (message, send) => send(message), {});
    expect(mismatch).toMatch('message 1 to b on channel c (at 0 ms): expected 2, got 1');
  });

  it('reports a mismatch when a cumulative acknowledgement precedes the input it acknowledges', async () => {
    const { mismatch } = await replayScript(single, (_message, send) => send(3), { covers });
    expect(mismatch).toMatch('message 1 to b on channel c (at 0 ms): expected 1, got 3');
  });

  it('allows reordering between streams but not within a stream', async () => {
    const swap = (message: number, send: (message: unknown) => void): void => {
      send(`slow ${message}`);
      send(`fast ${message}`);
    };
    const script = [
      incoming(1),
      outgoing('fast 1'),
      outgoing('slow 1'),
      incoming(2),
      outgoing('fast 2'),
      outgoing('slow 2'),
    ];
    const stream = (message: unknown): string => (message as string).slice(0, 4);
    expect(await replayScript(script, swap, { stream })).toMatchObject({ mismatch: null, compared: 4 });
    const wrong = script.map((line) => line.replace('slow 2', 'slow 3'));
    expect((await replayScript(wrong, swap, { stream })).mismatch).toMatch(
      'message 2 to b on channel c, stream slow (at 0 ms)',
    );
    expect((await replayScript(script, swap, {})).mismatch).toMatch('expected "fast 1", got "slow 1"');
  });

  it('skips the peer messages that `plays` rejects', async () => {
    const plays = (message: unknown): boolean => message !== 2;
    const script = [incoming(1), outgoing(1), incoming(2), incoming(3), outgoing(3)];
    const { mismatch, played: sent } = await replayScript(script, (message, send) => send(message), { plays });
    expect({ mismatch, sent }).toEqual({ mismatch: null, sent: 2 });
  });
});

describe('a replay', () => {
  const echo = (message: number, send: (message: unknown) => void): void => send(message);

  it.each(['time', 'answers'] as const)('reports a missing message in any stream when paced by %s', async (pace) => {
    const { mismatch } = await replayScript([incoming(1), outgoing(1), outgoing(2)], echo, {
      pace,
      stream: String,
      timeoutMs: 70,
    });
    expect(mismatch).toMatch('expected 2, got nothing within 70 ms');
  });

  it.each([{}, { stream: String }])('reports an unexpected extra message with the rules %o', async (rules) => {
    const { mismatch } = await replayScript([incoming(1), outgoing(1), incoming(2, 10), incoming(3, 20)], echo, {
      pace: 'time',
      ...rules,
    });
    expect(mismatch).toBe('expected no more messages to b on channel c, got 2');
  });

  it('ignores messages sent after the end of the recording', async () => {
    const result = await replayScript(
      [incoming(1), outgoing(1)],
      (message, send, clock) => clock.after(5, () => [message, 2].forEach(send)),
      { pace: 'time' },
    );
    expect(result).toMatchObject({ mismatch: null, compared: 1 });
  });

  it('does not wait for dropped messages or messages that `normalise` removes', async () => {
    const dropped = JSON.stringify({ type: 'send', channel: 'c', peer: 'b', message: 5, taken: false });
    const normalise = (message: unknown): unknown => (message === 9 ? undefined : message);
    expect(await replayScript([dropped, outgoing(9), incoming(1), outgoing(1)], echo, { normalise })).toMatchObject({
      mismatch: null,
      toldAt: [0],
    });
  });

  it('opens each channel with its codec, and closes its peers when aborted', async () => {
    const clock = new VirtualClock();
    const peer = new MemoryNetwork().transport('b');
    const channel = vi.spyOn(peer, 'channel');
    const close = vi.spyOn(peer, 'close');
    const rules = raftReplayRules();
    const stop = new AbortController();
    const events = ['c', 'raft'].map((name) => ({ type: 'peer', at: 0, channel: name, peer: 'b', up: true }) as const);
    const ended = replayRecording(
      { node: 'a', events, cut: false },
      { ...rules, open: () => peer, clock, pace: 'answers', signal: stop.signal },
    );
    await clock.run(1);
    stop.abort(new Error('enough'));
    await expect(ended).rejects.toThrow('enough');
    expect(channel.mock.calls).toStrictEqual([
      ['c', {}],
      ['raft', { codec: rules.codec!('raft') }],
    ]);
    expect(close).toHaveBeenCalledOnce();
  });
});

describe('a replay with `pace: both`', () => {
  it('waits for answers, and keeps the recorded time between messages', async () => {
    const script = [
      incoming(1, 100),
      outgoing(1, 100),
      incoming(2, 150),
      outgoing(2, 150),
      incoming(3, 400),
      outgoing(3, 400),
    ];
    const slow = (message: number, send: (message: unknown) => void, clock: VirtualClock): void => {
      clock.after(100, () => send(message));
    };
    const { mismatch, toldAt } = await replayScript(script, slow, { pace: 'both' });
    expect(mismatch).toBeNull();
    expect(toldAt.map((at) => at - toldAt[0]!)).toEqual([0, 100, 350]);
  });
});

describe('raftReplayRules', () => {
  const { normalise, stream, covers, plays } = raftReplayRules();
  const ack = { type: 'appendEntriesReply', success: true, term: 2, matchIndex: 7, round: 0 };

  it("ignores vote requests and compares a leader's appends", () => {
    expect(normalise!({ type: 'preVote', term: 2 }, 'raft', 'b')).toBeUndefined();
    expect(normalise!({ type: 'requestVote', term: 2 }, 'raft', 'b')).toBeUndefined();
    expect(normalise!({ type: 'appendEntries', term: 2 }, 'raft', 'b')).toBeDefined();
  });

  it('ignores `matchIndex` when comparing heartbeat replies', () => {
    const [early, late] = [3, 7].map((matchIndex) => ({ ...ack, matchIndex, round: 5 }));
    expect(normalise!(early, 'raft', 'b')).toEqual(normalise!(late, 'raft', 'b'));
    expect(normalise!({ ...late, round: 6 }, 'raft', 'b')).not.toEqual(normalise!(late, 'raft', 'b'));
    expect(normalise!({ ...late, term: 3 }, 'raft', 'b')).not.toEqual(normalise!(late, 'raft', 'b'));
  });

  it('`covers` is true for a higher acknowledgement in the same term, but not in another term', () => {
    expect(covers!({ ...ack, matchIndex: 8 }, ack)).toBe(true);
    expect(covers!(ack, { ...ack, matchIndex: 8 })).toBe(false);
    expect(covers!({ ...ack, term: 3, matchIndex: 8 }, ack)).toBe(false);
    expect(covers!(ack, { type: 'requestVoteReply', term: 2, voteGranted: true })).toBe(false);
  });

  it('lets heartbeat replies overtake acknowledgements that wait for the disk', () => {
    expect(stream!(ack, 'raft', 'b')).not.toBe(stream!({ ...ack, round: 1 }, 'raft', 'b'));
  });

  it('compares acknowledgements in full, and puts each reply type in its own stream', () => {
    expect(normalise!(ack, 'raft', 'b')).toEqual(ack);
    const answers = [ack, { ...ack, success: false }, { type: 'requestVoteReply' }];
    expect(answers.map((answer) => stream!(answer, 'raft', 'b'))).toEqual([
      'acknowledgement',
      'rejection',
      'requestVoteReply',
    ]);
  });

  it('replays the requests of peers but not their replies', () => {
    expect(plays!({ type: 'requestVote' }, 'raft', 'b')).toBe(true);
    expect(plays!({ type: 'requestVoteReply' }, 'raft', 'b')).toBe(false);
  });

  it('leaves messages on other channels unchanged', () => {
    expect(normalise!('hello', 'c', 'b')).toBe('hello');
    expect([covers!('hello', ack), covers!(ack, null)]).toEqual([false, false]);
    expect(plays!('hello', 'c', 'b')).toBe(true);
    expect(stream!('hello', 'c', 'b')).toBe('');
  });
});

it('`zabReplayRules` replays `leaderInfo`, compares `ackEpoch` and ignores the election', () => {
  const { normalise, plays } = zabReplayRules('g');
  const types = ['notification', 'followerInfo', 'observerInfo', 'leaderInfo', 'ackEpoch', 'introduction'];
  expect(types.filter((type) => plays!({ type }, 'g/zab', 'b'))).toEqual(['leaderInfo', 'introduction']);
  expect(types.filter((type) => normalise!({ type }, 'g/zab', 'b') !== undefined)).toEqual(['ackEpoch']);
});
