/**
 * Conformance cases for a stream engine's consumer groups: partition handover, commits, pausing and seeking.
 * `fixture.other` is a second engine on the same storage. Only engines with the capability `administers` can remove
 * groups.
 */
import { sleepInBackground } from '../../../../core/waiting/index.ts';
import type { Assignment, StreamEngine, StreamInfo } from '../../../../services/stream/engine.ts';
import { assert, rejects, assertEqual, described, type ConformanceCase } from '../case.ts';
import type { StreamFixture, StreamTest } from './fixture.ts';

/** Test members of a consumer group, each of which holds its partitions and does nothing else. */
class GroupMembers {
  readonly fixture: StreamFixture;
  readonly stream: StreamInfo;
  /** The current assignment of each partition. */
  readonly assignments = new Map<number, Assignment & { readonly id: string }>();
  /** Invariant violations observed so far. */
  readonly violations: string[] = [];
  readonly #memberships = new Map<string, { close(): Promise<void> }>();
  readonly #tokens = new Map<number, { readonly id: string; readonly token: bigint }>();

  constructor(fixture: StreamFixture, stream: StreamInfo) {
    this.fixture = fixture;
    this.stream = stream;
  }

  async join(id: string, engine: StreamEngine): Promise<void> {
    const run = async (assignment: Assignment): Promise<void> => {
      const { partition, token, releasing } = assignment;
      const previousOwner = this.#tokens.get(partition);
      if (this.assignments.has(partition)) this.violations.push(`partition ${partition} has two owners`);
      if (previousOwner !== undefined && previousOwner.id !== id && token <= previousOwner.token)
        this.violations.push(`the token ${token} is not higher`);
      this.#tokens.set(partition, { id, token });
      this.assignments.set(partition, Object.assign(Object.create(assignment) as Assignment, { id }));
      await sleepInBackground(this.fixture.clock, Infinity, releasing);
      await this.fixture.wait(30); // release slowly: the next owner must wait
      this.assignments.delete(partition);
    };
    const member = { id, run, ttlMs: 10_000, drainMs: 5000, report: () => {} };
    this.#memberships.set(id, await engine.groups.join(this.stream, 'g', member));
  }

  leave(id: string): Promise<void> {
    return this.#memberships.get(id)!.close();
  }

  /** Waits until exactly these members hold all partitions. */
  async untilOwnedBy(...ids: string[]): Promise<void> {
    await this.fixture.until(`all partitions to be held by ${ids.join(' and ')}`, () => {
      const assignments = [...this.assignments.values()].filter(({ releasing }) => !releasing.aborted);
      return (
        assignments.length === this.stream.partitions &&
        [...new Set(assignments.map(({ id }) => id))].sort().join() === ids.join()
      );
    });
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#memberships.values(), (member) => member.close()));
  }
}

type GroupTest = (
  name: string,
  run: (members: GroupMembers, offsets: readonly number[]) => Promise<void>,
) => ConformanceCase;

/**
 * Wraps `test` so that each case gets an empty consumer group on a stream with three records in partition 0, and the
 * offsets of those records.
 */
const withConsumerGroup =
  (test: StreamTest): GroupTest =>
  (name, run) =>
    test(name, async (fixture) => {
      const members = new GroupMembers(fixture, await fixture.open());
      await fixture.append(members.stream, ['a', 'b', 'c']);
      const offsets = (await fixture.readAll(members.stream)).map(({ offset }) => offset);
      await run(members, offsets).finally(() => members.close());
      assertEqual('the invariant violations in the group', members.violations, []);
    });

export function groupCases(baseTest: StreamTest): ConformanceCase[] {
  return [...sharingCases(withConsumerGroup(baseTest)), ...operatorCases(withConsumerGroup(baseTest))];
}

/**
 * Cases for handing partitions over between members. The second argument of `commit` is a flag that the next owner must
 * receive as `isCopy`, along with the offset.
 */
function sharingCases(test: GroupTest): ConformanceCase[] {
  return [
    described(
      'The members of a group share the partitions, and a new owner resumes at the committed offset.',
      test('members share the partitions, and the next owner goes on at the last commit', async (members, offsets) => {
        const { fixture, stream, assignments } = members;
        await members.join('one', fixture.engine);
        await members.untilOwnedBy('one');
        const first = assignments.get(0)!;
        assertEqual('the offset of a new group', first.offset, null);
        await first.commit(offsets[1]!, true);
        await members.join('two', fixture.other);
        await members.untilOwnedBy('one', 'two');
        await members.leave('one');
        await members.untilOwnedBy('two');
        assertEqual(
          'offset and isCopy for the next owner',
          [assignments.get(0)!.offset, assignments.get(0)!.isCopy],
          [offsets[1], true],
        );
        assert(first.signal.aborted, 'the signal of the first owner to have aborted');
        assert(
          await first.commit(offsets[2]!).then(
            () => false,
            () => true,
          ),
          'the commit of a former owner to be refused',
        );
        const { partitions, members: ids } = await fixture.other.groups.get(stream, 'g');
        assertEqual(
          'the group',
          [ids, partitions[0], partitions[1]!.offset],
          [['two'], { offset: offsets[1], owner: 'two' }, null],
        );
        assertEqual('the groups', await fixture.other.groups.list(stream), ['g']);
        assertEqual('another group', (await fixture.other.groups.get(stream, 'g2')).partitions[0], {
          offset: null,
          owner: null,
        });
      }),
    ),
  ];
}

function operatorCases(test: GroupTest): ConformanceCase[] {
  return [
    described(
      'A paused group owns no partition, and resumes at the offset of a seek.',
      test('a paused group holds no partition, and goes on where a seek says', async (members, offsets) => {
        const { fixture, stream, assignments } = members;
        const { groups } = fixture.engine;
        await members.join('one', fixture.engine);
        await members.untilOwnedBy('one');
        await assignments.get(0)!.commit(offsets[2]!);
        await groups.setPaused(stream, 'g', true);
        await fixture.until('all partitions to be released', () => assignments.size === 0);
        await groups.seek(stream, 'g', new Map([[0, offsets[1]!]]));
        const { isPaused, partitions } = await groups.get(stream, 'g');
        assertEqual('the paused group', [isPaused, partitions[0]!.offset, assignments.size], [true, offsets[1], 0]);
        await groups.setPaused(stream, 'g', false);
        await members.untilOwnedBy('one');
        assertEqual(
          'offset and seek',
          [assignments.get(0)!.offset, assignments.get(0)!.seek?.offset],
          [offsets[1], offsets[1]],
        );
      }),
    ),
    described(
      'The committed offset survives a pause and resume, and a member that joins briefly (a canary).',
      test('a pause and a canary that are undone leave the position as it was', async (members, offsets) => {
        const { fixture, stream, assignments } = members;
        await members.join('one', fixture.engine);
        await members.untilOwnedBy('one');
        await assignments.get(0)!.commit(offsets[1]!);
        await fixture.engine.groups.setPaused(stream, 'g', true);
        await fixture.until('all partitions to be released', () => assignments.size === 0);
        await fixture.engine.groups.setPaused(stream, 'g', false);
        await members.untilOwnedBy('one');
        assertEqual('the offset after the pause', assignments.get(0)!.offset, offsets[1]);
        await members.join('two', fixture.other);
        await members.untilOwnedBy('one', 'two');
        await members.leave('two');
        await members.untilOwnedBy('one');
        assertEqual('the offset after the canary', assignments.get(0)!.offset, offsets[1]);
      }),
    ),
    described(
      'A seek restarts an assigned partition at the new offset, and a late commit does not overwrite that offset.',
      test('a seek begins a running partition again, and a late commit does not undo it', async (members, offsets) => {
        const { fixture, stream, assignments } = members;
        await members.join('one', fixture.engine);
        await members.untilOwnedBy('one');
        const before = assignments.get(0)!;
        await fixture.engine.groups.seek(stream, 'g', new Map([[0, offsets[1]!]]));
        await before.commit(offsets[2]!).catch(() => null); // the commit may be refused
        await fixture.until('a new assignment', () => (assignments.get(0) ?? before) !== before);
        assertEqual('the offset after the seek', assignments.get(0)!.offset, offsets[1]);
        if (!fixture.engine.caps.administers) return;
        await rejects('the removal of a group with members', 'conflict', () =>
          fixture.other.groups.remove(stream, 'g'),
        );
        await members.leave('one');
        await fixture.other.groups.remove(stream, 'g');
        assertEqual('a removed group', (await fixture.other.groups.get(stream, 'g')).partitions[0], {
          offset: null,
          owner: null,
        });
        assertEqual('the groups', await fixture.other.groups.list(stream), []);
      }),
    ),
  ];
}
