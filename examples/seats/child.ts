/**
 * Runs `member.ts` as a child process of a `Cluster`. It answers the parent's queries, and exits when the parent does.
 */
import { serveParent, sendToParent } from '../helpers/child-service.ts';
import type { Answers, Start } from './protocol.ts';

serveParent<Start>(async ({ environment }) => {
  Object.assign(process.env, environment);
  const { member } = await import('./member.ts');

  const status = (): Answers['status'] => {
    const { role, state } = member.status();
    return { isLeader: role === 'leader', dataVersion: state.dataVersion };
  };
  const contents = async (): Promise<Answers['contents']> => {
    await member.node.read(); // catches up with the leader
    const taken = member.local.taken();
    const byUser = Object.values(taken).map(({ user }) => [user, member.local.seatsOf(user)] as const);
    return { taken, byUser: Object.fromEntries(byUser) };
  };
  process.on('message', (question: keyof Answers) => {
    if (question === 'status') sendToParent(status());
    else void contents().then(sendToParent);
  });
  return () => member.stop();
});
