# Makes done a command in the shell of a practice lab. It is a keyword of bash, and an alias would break every loop. So
# Enter quotes it, if it is alone on the first line of a command.
[[ -o emacs || -o vi ]] || return 0 # as in "ssh HOST COMMAND"

quote_done() {
	if [[ $is_continued == 0 && ${READLINE_LINE,,} =~ ^\ *done\ *$ ]]; then
		READLINE_LINE='\done'
	fi
}
is_continued=0
PROMPT_COMMAND='is_continued=0'
PS2='${nothing[is_continued = 1]-}> '
for keymap in emacs vi-insert; do
	bind -m $keymap -x '"\C-x1": quote_done'
	bind -m $keymap '"\C-x2": accept-line' '"\C-m": "\C-x1\C-x2"' '"\C-j": "\C-x1\C-x2"'
done

# In a script that is piped in, tabs and exclamation marks are text.
if [[ ! -t 0 ]]; then
	bind 'set disable-completion on'
	set +H
fi
