/** What replaces a password. */
const mask = '***';
/** A value that isn't a reference to a variable or a file. */
const value = String.raw`(?:"[^"$]+"|'[^']+'|[^\s"'$;&|<>()]+)`;

/** Where commands contain passwords. The first group is the text before the password, and the second the text after it. */
const places: readonly RegExp[] = [
  // Variables such as MYSQL_PWD=…, PGPASSWORD=… and AWS_SECRET_ACCESS_KEY=…, but not the path of a key
  new RegExp(
    String.raw`(\b\w*(?:passw(?:or)?d|passphrase|_pwd|_pass|secret|token|apikey|_key(?!=["']?/))=)${value}()`,
    'gi',
  ),
  new RegExp(
    String.raw`(?<![\w-])(--(?:[\w-]*-)?(?:password|passwd|pass|secret|token|(?:api|access|secret)-?key)(?:=|\s+))(?!-)${value}()`,
    'gi',
  ),
  new RegExp(String.raw`(\b(?:mysql|mariadb)[\w-]*\s(?:[^;&|]*?\s)?-p)${value}()`, 'g'),
  new RegExp(String.raw`(\bsshpass\s+-p\s*)${value}()`, 'g'),
  new RegExp(String.raw`(\bredis-cli\s(?:[^;&|]*?\s)?-a\s*)${value}()`, 'g'),
  /(\b(?:lftp|smbclient)\s(?:[^;&|]*?\s)?-[uU]\s*["']?[^\s"',%]+[,%])[^\s"'$]+()/g,
  // User and password for curl, and in URLs
  /(\s(?:-[a-zA-Z]*u|--user|--proxy-user)[\s=]*["']?[^\s:"'$]+:)[^\s"'$]+()/g,
  /(:\/\/[^\s:/@"']*:)[^\s/@"'$]+(@)/g,
  /(\bauthorization:\s*(?:\w+\s+)?)[^\s"'$]+()/gi,
  /(\bhooks\.slack\.com\/services\/)[^\s"']+()/g,
];

/** Replaces passwords in a command, so that it can be shown to others. */
export const maskPasswords = (command: string): string =>
  places.reduce((text, place) => text.replace(place, `$1${mask}$2`), command);
