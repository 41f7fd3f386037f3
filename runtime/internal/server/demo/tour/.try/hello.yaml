# .try/hello.yaml
apiVersion: example.com/v1
kind: Greeting
metadata: {name: hello, namespace: default}
spec: {path: /hello, text: "Good morning."}
