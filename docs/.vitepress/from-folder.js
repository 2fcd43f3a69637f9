// Where the site is opened from a folder, browsers load no modules, and `/` is the top of the disk. So this script points links and
// styles at the folder. The pages can then be read; only search and the switch of themes need a server.
if (location.protocol === 'file:') {
  const root = document.currentScript.dataset.root;
  const move = () => {
    for (const name of ['href', 'src'])
      for (const element of document.querySelectorAll(`[${name}^="/"]`))
        element.setAttribute(name, root + element.getAttribute(name).replace(/\/$/, '/index.html'));
  };
  document.documentElement.classList.add('from-folder');
  move();
  addEventListener('DOMContentLoaded', move);
}
