import './pages.css';
import './start.css';

export { default } from 'vitepress/theme-without-fonts';
