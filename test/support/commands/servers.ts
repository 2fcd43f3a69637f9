import { Command } from 'commander';
import { condaFolder, missingEngines } from '../servers/installed.ts';

const flags = new Command('servers')
  .description('Fails if a server that the tests start is not installed.')
  .option('--debian', 'only list the missing packages of Debian', false)
  .option('--conda', 'only list the missing packages of conda-forge, each with its folder', false)
  .exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 2))
  .parse()
  .opts<{ debian: boolean; conda: boolean }>();

const missing = missingEngines();
if (flags.debian) {
  for (const name of missing.flatMap(({ debian = [] }) => debian)) console.log(name);
} else if (flags.conda) {
  for (const name of missing.flatMap(({ conda }) => conda ?? [])) console.log(name, condaFolder(name));
} else if (missing.length === 0) {
  console.log('All servers are installed.');
} else {
  for (const { name, files, debian, conda } of missing) {
    const source = debian === undefined ? `conda-forge's ${conda}` : `Debian's ${debian.join(', ')}`;
    console.error(`${name} is not installed: the tests need ${files.join(' and ')}. Install ${source}.`);
  }
  process.exitCode = 1;
}
