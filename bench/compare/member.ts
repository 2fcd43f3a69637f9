// The process of one embedded member. It answers each question with the length of its log.
import { openJobs } from 'quorate/jobs/node';
import { openStreams } from 'quorate/stream/node';
import { answer } from '../child.ts';

export interface Member {
  readonly part: keyof typeof OPENERS;
  readonly id: string;
  readonly cluster: string;
  readonly members: Readonly<Record<string, string>>;
  readonly directory: string;
}

const OPENERS = { jobs: openJobs, streams: openStreams };

let opened: Awaited<ReturnType<(typeof OPENERS)[Member['part']]>>;

answer(async (question: Member | 'entries') => {
  if (question !== 'entries') {
    const { part, ...options } = question;
    opened = await OPENERS[part](options);
  }
  return opened.member.node.status().lastIndex;
});
