import theme from 'vitepress/theme-without-fonts';
import './pages.css';
import './start.css';

export default theme;
