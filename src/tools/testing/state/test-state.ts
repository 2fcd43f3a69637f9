import { Lifetime } from '../../../core/waiting/index.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { memberHandle, type TestMember } from './handles.ts';
import { MemberProcess } from './member-process.ts';
import { Members } from './members.ts';
import { checkSettings, type TestStateOptions } from './options.ts';
import { createTestTime, type TestTime } from './test-time.ts';
import { World } from './world.ts';

/** A single-member cluster of a replicated state, on a virtual clock. Made by {@link openTestState}. */
export interface TestState<State extends AnyState = AnyState> extends TestMember<State>, TestTime, AsyncDisposable {
  /**
   * Crashes the member, and starts it on the same journal. This takes up to a few seconds of virtual time. Earlier
   * handles stay valid, and closing any of them closes the member.
   *
   * @param definition - the state definition to run, such as that of your next release. Default: the one that the
   *   member ran last
   * @returns a handle with the functions of that definition
   * @throws any error from opening the member. You can then restart the member with another definition
   */
  restart<Next extends AnyState = State>(definition?: Next): Promise<TestState<Next>>;
  /** Closes the member; pending calls reject. Closing twice is harmless. */
  close(): Promise<void>;
}

/**
 * Opens one real member of a state for a unit test: no sockets, no files, and a virtual clock. Awaited calls move the
 * clock as far as they need. For several members and faults, use {@link openTestCluster}.
 *
 * @param definition - what `defineState` returned
 * @throws InvalidOptionError
 */
export async function openTestState<State extends AnyState>(
  definition: State,
  options: TestStateOptions = {},
): Promise<TestState<State>> {
  const world = new World(checkSettings('openTestState', { ...options, members: 1 }));
  const { driver } = world;
  const members = new Members(world, (id) => new MemberProcess(id, definition, world));
  const member = members.all[0]!;
  await driver.call(members.open());

  const lifetime = new Lifetime('the test state');
  const close = (): Promise<void> => lifetime.close(() => driver.call(members.close()).finally(() => driver.close()));
  const restart = async <Next extends AnyState>(next = member.definition as Next): Promise<TestState<Next>> => {
    members.checkOpen();
    if (member.isRunning) await driver.call(member.crash());
    await driver.call(members.restart(member, next));
    return handle();
  };
  const handle = <Typed extends AnyState>(): TestState<Typed> =>
    Object.assign(memberHandle<Typed>(world, member), createTestTime(world), {
      restart,
      close,
      [Symbol.asyncDispose]: close,
    });
  return handle();
}
