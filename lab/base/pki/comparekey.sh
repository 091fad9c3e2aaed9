# Compares the private key in the file $1 with the public key $2, which is hexadecimal. A key file has its public key too, so this
# needs no openssl. It prints "missing", "match", or else only the number of bytes that the key has.
need cat sed tr base64 od
if ! exists "$1"; then
	echo missing
	exit
fi
key=$(must cat -- "$1" | sed -n '/BEGIN.*PRIVATE KEY/,/END.*PRIVATE KEY/p' | sed '/[-:]/d' | tr -d '\r\n\t ' |
	base64 -d 2>/dev/null | od -An -v -tx1 | tr -d ' \n')
case $key in
*"$2"*) echo match ;;
*) echo $((${#key} / 2)) ;;
esac
