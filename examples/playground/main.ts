/** The playground of the site: `npm run site` bundles it as one script for a page that opens from a folder. */
import { BalancingTab } from './balancing/tab.js';
import { ClusterTab } from './cluster/tab.js';
import { LockTab } from './lock/tab.js';

/** What each part of the page has. */
interface Tab {
  readonly element: HTMLElement;
  /** Lets real milliseconds pass, and draws. */
  frame(passedMs: number): void;
  /** A key that no control took. Says whether it means something here. */
  key(key: string): boolean;
  /** Shows what the fragment of a link describes. */
  follow?(fragment: string): void;
}

// The site keeps there whether its reader chose light or dark pages.
const appearance = location.protocol === 'file:' ? null : localStorage.getItem('vitepress-theme-appearance');
if (appearance === 'light' || appearance === 'dark') document.documentElement.style.colorScheme = appearance;

/** By the fragments that lead to them; each is made when people first go there. */
const makers: Readonly<Record<string, () => Tab>> = {
  balancing: () => new BalancingTab(),
  lock: () => new LockTab(),
};
const made = new Map<string, Tab>();
let tab = choose();
addEventListener('hashchange', () => (tab = choose()));

/** Shows the part that the address names; any other fragment is a run of the cluster. */
function choose(): Tab {
  const fragment = location.hash.slice(1);
  const name = fragment in makers ? fragment : 'cluster';
  const chosen = made.get(name) ?? (makers[name] ?? (() => new ClusterTab()))();
  made.set(name, chosen);
  chosen.follow?.(fragment);
  document.querySelector('main')!.replaceChildren(chosen.element);
  for (const link of document.querySelectorAll('.scenes a')) {
    if (link.getAttribute('href') === `#${name}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  return chosen;
}

/** After a longer pause, as of a hidden page, time goes on where it was. */
const LONGEST_FRAME_MS = 100;
let before = Infinity;
function frame(now: number): void {
  tab.frame(Math.min(LONGEST_FRAME_MS, Math.max(0, now - before))); // the first frame takes no time
  before = now;
  requestAnimationFrame(frame);
}
requestAnimationFrame(frame);

/** Controls that take keys themselves. */
const TAKES_KEYS = 'input:not([type=radio]), select, textarea';
addEventListener('keydown', (event) => {
  const { key, target, altKey, ctrlKey, metaKey } = event;
  if (altKey || ctrlKey || metaKey || (target as Element).matches(TAKES_KEYS)) return;
  if (key === ' ' && (target as Element).matches('button, summary, a, input')) return;
  if (tab.key(key)) event.preventDefault();
});
