import { it, onTestFinished, vi } from 'vitest';
import { memoryStreams } from '../../../src/entries/stream.js';
import { STREAM_ENGINES } from '../../../src/tools/cli/stream/connect.js';
import { quiet, showAndSteer } from './stream-command-cases.js';

it('quorate stream shows and steers streams in memory', async () => {
  const streams = memoryStreams(quiet);
  streams[Symbol.asyncDispose] = () => Promise.resolve(); // the next command needs them too
  const connect = vi.spyOn(STREAM_ENGINES, 'members').mockResolvedValue(streams);
  onTestFinished(() => connect.mockRestore());
  await showAndSteer([streams, '--member a=mock']);
});
