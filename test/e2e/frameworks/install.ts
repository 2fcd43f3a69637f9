import { installPackages } from '../../../scripts/bench/packages.ts';

/** Installs this folder's packages if they are missing. Import them only afterwards, with `import()`. */
export function installFrameworks(): void {
  installPackages(new URL('./', import.meta.url));
}
