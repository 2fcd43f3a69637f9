import { localGpid } from 'quorate/id/node';

const entries = require('node:path').join(require.resolve('quorate/package.json'), '../dist/entries');
const files: string[] = require('node:fs').globSync('**/*.js', { cwd: entries });

it.each(['quorate', ...files.map((file) => `quorate/${file.replace(/\.js$/, '')}`)])('%s loads', (name) => {
  expect(Object.keys(require(name))).not.toEqual([]);
});

it('jest.spyOn replaces an export', () => {
  jest.spyOn(require('quorate/id/node'), 'localGpid').mockReturnValue('replaced');
  expect(localGpid()).toBe('replaced');
});
